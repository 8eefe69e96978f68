//go:build consumers

package templates

import (
	"strings"
	"testing"
)

const onlyUpdates = "PACKAGES_BASE=() PACKAGES_RUNTIME=() PACKAGES_KUBERNETES=() PACKAGES_EXTRA=() PACKAGES_HOLD=() " +
	"KEY_FILES=() UPDATES_WITH=apt\n"

var updateSteps = []string{"prepare/packages-apt", "prepare/updates"}

// playsReboots counts reboots, after which the machine still runs its old kernel.
func (m *machine) playsReboots() {
	m.write("usr/local/sbin/sleep", "#!/bin/bash\n[[ $1 == infinity ]] || exec /usr/bin/sleep \"$@\"\nrm /run/muster/updates.*\n", 0o755)
	m.write("usr/local/sbin/uname", "#!/bin/bash\n[[ $1 == -r ]] || exec /usr/bin/uname \"$@\"\necho 6.1.0-9-amd64\n", 0o755)
	m.outside("bin/systemctl", "#!/bin/bash\n[[ $* != *reboot ]] || echo >>/standin/reboots\n")
	m.outside("reboots", "")
}

func (m *machine) reboots() int { return len(m.readOutside("reboots")) }

func withKernelUpdate(m *machine) {
	m.hasInstalled(debs{{"tool", "1", "", withConffile("1")}, {"kubelet", "1", "", nil}, {"linux-image-amd64", "1", "", nil}})
	m.mustShell("echo of the spec >/etc/tool.conf; apt-mark hold kubelet")
	tool := withConffile("2")
	tool["DEBIAN/postinst"] = "#!/bin/sh\nmkdir -p /opt/tool; touch /opt/tool/begun\nwhile [ -e /standin/hang/tool ]; do sleep 0.1; done\n"
	m.offers(debs{{"tool", "2", "", tool}, {"kubelet", "2", "", nil}, {"linux-image-amd64", "2", "Depends: linux-image-10\n", nil},
		{"linux-image-10", "1", "", map[string]string{"boot/vmlinuz-6.1.0-10-amd64": "new", "DEBIAN/preinst": "#!/bin/sh\nsleep 1\n"}}})
	m.playsReboots()
}

func (m *machine) hasKernelUpdate() {
	m.t.Helper()
	m.wantDebs(map[string]string{"tool": "2", "kubelet": "1", "linux-image-amd64": "2", "linux-image-10": "1"})
	if got := m.read("etc/tool.conf"); got != "of the spec\n" {
		m.t.Errorf("the spec's file has %q", got)
	}
}

func TestUpdatesRebootOnce(t *testing.T) {
	t.Parallel()
	for _, cutInDpkg := range []bool{false, true} {
		m := newMachine(t, updateSteps, onlyUpdates)
		withKernelUpdate(m)
		if cutInDpkg {
			m.cutInPackage("tool", runner, "prepare")
		}
		out := m.mustRun("prepare")
		m.offers(debs{{"tool", "3", "", nil}})
		out += m.mustRun("prepare")
		m.hasKernelUpdate()
		if m.reboots() != 1 || !strings.Contains(out, "restarting for the kernel 6.1.0-10-amd64") {
			t.Errorf("%d reboots:\n%s", m.reboots(), out)
		}
	}
}

func TestUpdatesAfterPowerCuts(t *testing.T) {
	t.Parallel()
	e := exercise{phase: "prepare", steps: []string{"packages-apt", "updates"}, conf: onlyUpdates, setup: withKernelUpdate, slow: true,
		restless: []string{"/var/log", "/var/cache", "/var/lib/apt", "/var/lib/dpkg", "/var/lib/rpm", "/tmp"},
		differs:  []string{"/var/lib/muster/packages.planned"},
		check: func(t *testing.T, m *machine) {
			m.hasKernelUpdate()
			if m.reboots() > 1 {
				t.Errorf("%d reboots", m.reboots())
			}
		}}
	whole := e.machine(t)
	whole.mustRun("prepare")
	e.cut(t, e.tree(whole))
}

func TestUpdatesWithASourceThatIsGone(t *testing.T) {
	t.Parallel()
	m := newMachine(t, updateSteps, onlyUpdates)
	m.hasInstalled(debs{{"tool", "1", "", nil}})
	m.offers(debs{{"tool", "2", "", nil}})
	m.write("etc/apt/sources.list.d/gone.list", "deb [trusted=yes] http://127.0.0.1/gone ./\n", 0o644)
	m.playsReboots()
	out, err := m.run(nil, "/bin/bash", runner, "prepare")
	if err != nil || m.reboots() > 0 || !strings.Contains(out, "FAILED at try 4") || !strings.Contains(out, "going on without") {
		t.Errorf("%v, %d reboots:\n%s", err, m.reboots(), out)
	}
	m.wantDebs(map[string]string{"tool": "2"})
}

func TestUpdatesWithDnf(t *testing.T) {
	m := newYumWorker(t)
	m.write(yumSource, strings.Replace(m.read(yumSource), "v1.33", "v1.34", 1), 0o644)
	m.mustShell("rpm -i --nodeps --nosignature /standin/www/unpatched/*.rpm; echo edited >/etc/tool.conf")
	renamed := strings.NewReplacer("[base]", "[patches]", "/base/", "/patches/")
	m.write("etc/yum.repos.d/patches.repo", renamed.Replace(m.read("etc/yum.repos.d/base.repo")), 0o644)
	m.write(runner, string(script(t, []string{"prepare/packages-yum", "prepare/updates"})), 0o644)
	m.write("etc/muster/node.conf", m.read("etc/muster/node.conf")+"UPDATES_WITH=yum\n", 0o600)
	m.playsReboots()
	m.mustRun("prepare")
	if got := m.mustShell("rpm -q tool kubelet; cat /etc/tool.conf"); got != "tool-2-1.noarch\nkubelet-1.33.4-1.noarch\nedited\n" {
		t.Errorf("the machine has:\n%s", got)
	}
}
