//go:build consumers

package templates

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// These tests are about what an image has or lacks. apt and dpkg are real, and the packages have the names and relations
// of the real ones.

const runPrepare = "timeout 60 /bin/bash " + runner + " prepare"

// offers gives the machine one package source.
func (m *machine) offers(packages debs) {
	m.t.Helper()
	must(m.t, aptSources{www: filepath.Join(m.base, "standin/www")}.repository(m.t.TempDir(), "base", "", packages))
	m.write("etc/apt/sources.list", "deb [trusted=yes check-date=no] http://127.0.0.1/base ./\n", 0o644)
}

// hasPackage puts a package into the image. state is install or hold.
func (m *machine) hasPackage(name, state, fields string) {
	m.t.Helper()
	status, err := os.ReadFile(filepath.Join(chrootFolder(m.t), "var/lib/dpkg/status"))
	must(m.t, err)
	m.write("var/lib/dpkg/status", string(status)+"\nPackage: "+name+"\nStatus: "+state+" ok installed\nMaintainer: tests "+
		"<t@example.org>\nArchitecture: all\nVersion: 5\n"+fields+"Description: for tests\n", 0o644)
	m.write("var/lib/dpkg/info/"+name+".list", "", 0o644)
}

// wantDebs checks the versions of packages. That of a missing one is "".
func (m *machine) wantDebs(versions map[string]string) {
	m.t.Helper()
	status := m.read("var/lib/dpkg/status")
	for name, want := range versions {
		got := ""
		entry := regexp.MustCompile(`(?m)^Package: ` + regexp.QuoteMeta(name) + `\nStatus: \w+ ok installed\n(?:.+\n)*Version: (.+)`)
		if found := entry.FindStringSubmatch(status); found != nil {
			got = found[1]
		}
		if got != want {
			m.t.Errorf("%s has the version %q, want %q", name, got, want)
		}
	}
}

// mustShell runs commands in which nothing may fail.
func (m *machine) mustShell(commands string) string {
	m.t.Helper()
	out, err := m.run([]string{"MUSTER_RETRY=60"}, "/bin/bash", "-ec", commands)
	if err != nil || strings.Contains(out, "FAILED") {
		m.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// firstFailure runs commands and then the phase prepare, and returns the output up to the end of its first failure.
func (m *machine) firstFailure(before string) string {
	m.t.Helper()
	p := m.start([]string{"MUSTER_RETRY=60"}, "/bin/bash", "-ec", before+"\n"+runPrepare)
	p.waitFor(m.t, "tried again in")
	return p.out.String()
}

var timesyncd = debs{
	{"systemd-timesyncd", "1", timeDaemon, map[string]string{"usr/lib/systemd/system/systemd-timesyncd.service": "[Service]\n"}},
}

func TestTimeServiceOfTheImage(t *testing.T) {
	t.Parallel()
	const config, ofCloud, ofSpec = "etc/chrony/chrony.conf", "refclock PHC /dev/ptp0\n", "server ntp.example.com\n"
	start := func(t *testing.T, chrony string) *machine {
		m := newMachine(t, []string{"prepare/time", "prepare/packages-apt", "prepare/clock"}, "PACKAGES_BASE=(systemd-timesyncd) "+
			"TIME_PACKAGE=systemd-timesyncd TIME_SERVICE=systemd-timesyncd.service TIME_OTHERS=('ntp ntp.service' '"+chrony+"')\n")
		m.offers(timesyncd)
		return m
	}
	t.Run("masked", func(t *testing.T) {
		m := start(t, "chrony chrony.service")
		m.hasPackage("chrony", "install", timeDaemon)
		m.mustShell("ln -s /dev/null /etc/systemd/system/chrony.service; " + runPrepare + "; systemctl is-active systemd-timesyncd.service")
	})
	t.Run("none", func(t *testing.T) {
		m := start(t, "chrony chrony.service")
		m.mustShell(runPrepare + "; systemctl is-active systemd-timesyncd.service")
	})
	for name, c := range map[string]struct{ more, want string }{
		"stays":            {"", ofCloud},
		"gets the servers": {" /" + config + " /etc/muster/time/chrony.conf", ofSpec},
	} {
		t.Run(name, func(t *testing.T) {
			m := start(t, "chrony chrony.service"+c.more)
			m.hasPackage("chrony", "hold", timeDaemon)
			m.unit("chrony.service", "/"+config)
			m.write(config, ofCloud, 0o644)
			m.write("etc/muster/time/chrony.conf", ofSpec, 0o644)
			m.mustShell(runPrepare)
			m.wantDebs(map[string]string{"chrony": "5", "systemd-timesyncd": ""})
			if got := m.readRun("active/chrony.service"); got != c.want {
				t.Errorf("chrony runs with %q, want %q", got, c.want)
			}
			if c.want == ofSpec && m.read(config+".muster-off") != ofCloud {
				t.Error("the image's file is lost")
			}
			m.mustShell("echo edited >/" + config + "; " + runPrepare + "; grep edited /" + config)
		})
	}
}

// A runtime of the spec replaces the profile's, also if gen did not know that. An upgrade of the system leaves it alone.
func TestRuntimeOfTheSpec(t *testing.T) {
	t.Parallel()
	const relations = "Provides: engine, shim (= 1)\nConflicts: engine, shim\n"
	m := newMachine(t, []string{"prepare/packages-apt"},
		"PACKAGES_RUNTIME=(engine shim) PACKAGES_EXTRA=('engine.io=2.3.*') PACKAGES_HOLD=(engine.io)\n")
	m.offers(debs{{"engine", "1", "", nil}, {"shim", "1", "", nil},
		{"engine.io", "2.3.1", relations, nil}, {"engine.io", "3", relations, nil}})
	wantTexts(t, m.mustShell(runPrepare+"; apt-get -y upgrade; "+runPrepare), "nothing to do")
	m.wantDebs(map[string]string{"engine.io": "2.3.1", "engine": "", "shim": ""})
}

// The advice names the cause. The last lines do not blame a source that has nothing to do with it.
func TestAdviceOfApt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ conf, before, want string }{
		"conflict":            {"PACKAGES_EXTRA=(large rival)", "", "two packages cannot be installed together"},
		"held":                {"PACKAGES_BASE=(systemd-timesyncd)", "", "run apt-mark unhold"},
		"no room to download": {"PACKAGES_EXTRA=(large)", "mount -t tmpfs -o size=16k full /var/cache/apt/archives", "a disk is full"},
		"no room to unpack": {"PACKAGES_EXTRA=(large) OS_RELEASES=(ubuntu-24.04)", "mount -t tmpfs -o size=16k full /opt",
			"make the disk larger. Note that this system is debian-12, and the profile is for ubuntu-24.04"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, []string{"prepare/packages-apt"}, c.conf+"\n")
			m.offers(append(debs{{"large", "1", "", map[string]string{"opt/large": strings.Repeat("x", 1<<17)}},
				{"rival", "1", "Conflicts: large\n", nil}}, timesyncd...))
			m.hasPackage("chrony", "hold", timeDaemon)
			m.write("etc/apt/sources.list.d/gone.list", "deb http://127.0.0.1/gone /\n", 0o644)
			m.firstFailure(c.before)
			if said := m.readOutside("console"); !strings.Contains(said, c.want) || strings.Contains(said, "reachable") ||
				strings.Contains(said, "| E: The repository") {
				t.Errorf("want only %q in\n%s", c.want, said)
			}
		})
	}
}

// Commands find package lists on an image that has none. A machine without a source goes on, and asks again for later commands.
func TestListsForCommands(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/commands-before", "bootstrap/commands-after"},
		"APT_LISTS=true COMMANDS_BEFORE=(true) COMMANDS_AFTER=('apt-get -y upgrade' 'apt-get -y install agent')\n")
	m.hasPackage("old", "install", "")
	m.write("etc/apt/sources.list", "deb http://127.0.0.1/gone /\n", 0o644)
	wantTexts(t, m.mustShell(runPrepare), "going on without them", "commands-before: done")
	m.offers(debs{{"old", "6", "", nil}, {"agent", "1", "", nil}})
	m.mustShell("timeout 60 /bin/bash " + runner + " bootstrap")
	m.wantDebs(map[string]string{"old": "6", "agent": "1"})
	if out := m.mustShell("echo 'COMMANDS_BEFORE=(:)' >>/etc/muster/node.conf; " + runPrepare); strings.Contains(out, "127.0.0.1") {
		t.Errorf("the lists are fetched although the machine has them:\n%s", out)
	}
}

func TestExtraModules(t *testing.T) {
	t.Parallel()
	const extra, conf = "linux-modules-extra-", "EXTRA_MODULES=linux-modules-extra MODULES=(nvme_tcp)\n"
	start := func(t *testing.T, running, more string) *machine {
		packages := debs{{"linux-image-extra-virtual", "1", "Depends: " + extra + "6.8.0-10-generic\n", nil},
			{extra + "aws-lts-24.04", "1", "", nil}, {extra + "aws", "1", "", nil}}
		for _, kernel := range []string{"6.8.0-9-generic", "6.8.0-10-generic", "6.8.0-9-aws"} {
			packages = append(packages, debs{{extra + kernel, "1", "", map[string]string{"DEBIAN/postinst": "#!/bin/sh\ndepmod " + kernel,
				"usr/lib/modules/" + kernel + "/extra/nvme-tcp.ko": string(moduleFile(t, nil))}}}...)
		}
		m := newMachine(t, []string{"prepare/extra-modules"}, conf+more)
		m.offers(packages)
		m.write("usr/local/sbin/uname", "#!/bin/sh\n[ \"$1\" = -r ] || exec /usr/bin/uname \"$@\"\necho "+running+"\n", 0o755)
		m.outside("bin/systemctl", "#!/bin/bash\necho \"systemctl $*\"\n")
		return m
	}
	t.Run("an older image", func(t *testing.T) {
		m := start(t, "6.8.0-9-generic", "")
		wantTexts(t, m.mustShell(runPrepare+"; "+runPrepare), "nothing to do")
		m.wantDebs(map[string]string{extra + "6.8.0-9-generic": "1", "linux-image-extra-virtual": "1"})
	})
	t.Run("a cloud's kernel, baked", func(t *testing.T) {
		m := start(t, "5.0.0-host", "")
		m.hasPackage("linux-image-aws-lts-24.04", "install", "")
		m.write("boot/vmlinuz-6.8.0-9-aws", "", 0o644)
		m.write("usr/lib/modules/6.8.0-9-aws/modules.order", "", 0o644)
		m.bakes([]string{"extra-modules"}, conf, "")
		m.bake()
		m.wantDebs(map[string]string{extra + "6.8.0-9-aws": "1", extra + "aws-lts-24.04": "1", extra + "aws": ""})
	})
	t.Run("the kernel has them", func(t *testing.T) {
		m := newMachine(t, []string{"prepare/extra-modules"}, conf)
		m.modules("nvme-tcp")
		wantTexts(t, m.mustShell(runPrepare), "nothing to do")
	})
	t.Run("gone from the source", func(t *testing.T) {
		start(t, "6.8.0-1-generic", "").start(nil, "/bin/bash", runner, "prepare").waitFor(t, "systemctl --no-block reboot")
	})
	for name, c := range map[string]struct{ conf, before, want string }{
		"no second restart":  {"", "mkdir /var/lib/muster; echo done >/var/lib/muster/kernel.restarted", "no package source has"},
		"no restart in vain": {"MODULES=(typo)", "", "no package source has"},
		// The runner itself does nothing on a node, so the file appears while the step runs.
		"no restart of a node": {"", `echo 'DPkg::Post-Invoke {"touch ` + SetUp + `";};' >/etc/apt/apt.conf.d/joins`, "drain this node"},
	} {
		t.Run(name, func(t *testing.T) { wantTexts(t, start(t, "6.8.0-1-generic", c.conf).firstFailure(c.before), c.want) })
	}
}

func TestImageOfAnotherSystem(t *testing.T) {
	t.Parallel()
	out, _ := newBuilder(t, "OS_RELEASES=(ubuntu-12)\n").wantUntouched("", runBake)
	wantTexts(t, out, "nothing was changed: this system is debian-12, and the profile is for ubuntu-12")
	m := newMachine(t, nil, "")
	m.bakes(nil, "OS_RELEASES=(debian-1)\n", "")
	wantTexts(t, m.bake(), "warning: this system is debian-12")
	m.bakes(nil, "OS_RELEASES=(ol-9 rhel-9)\n", "")
	m.bake("MUSTER_ANY_SYSTEM=yes")
	m.write("etc/os-release", "ID=rocky\nID_LIKE=\"rhel centos fedora\"\nVERSION_ID=\"9.6\"\n", 0o644)
	if out := m.bake(); strings.Contains(out, "this system is") {
		t.Errorf("Rocky is taken for another system:\n%s", out)
	}
}
