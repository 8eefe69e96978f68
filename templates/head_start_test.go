//go:build consumers

package templates

import (
	"regexp"
	"strings"
	"testing"
)

// notingPuller has an image once it has pulled it, and notes each pull.
const notingPuller = `#!/bin/bash
case "${*: -2}" in
inspect*) grep -qsx "${*: -1}" /standin/pulled ;;
pull*) sleep 0.5; echo "${*: -1}" >>/standin/pulled ;;
esac`

// aptMachineWithSlowLink needs three seconds for each package, once it has installed gpg.
func aptMachineWithSlowLink(t *testing.T) (string, func(*machine)) {
	t.Helper()
	conf, setup := aptMachine(t)
	return conf, func(m *machine) {
		setup(m)
		m.write("etc/apt/slow", `Acquire::http::Dl-Limit "6";`, 0o644)
		m.write("etc/apt/apt.conf.d/later", `DPkg::Post-Invoke { "cp /etc/apt/slow /etc/apt/apt.conf.d/"; };`, 0o644)
	}
}

func TestNoHeadStartOnAFastLink(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachine(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf)
	setup(m)
	m.mustRun("prepare")
	history := m.read("var/log/apt/history.log")
	if !regexp.MustCompile(`(?m)^Install: .*(nfs-common.*kubelet|kubelet.*nfs-common)`).MatchString(history) {
		t.Errorf("the packages were not installed in one run:\n%s", history)
	}
}

// The pulls begin before Kubernetes' packages are configured. The later steps neither restart containerd nor pull again.
func TestHeadStart(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachineWithSlowLink(t)
	m := newMachine(t, []string{"prepare/packages-apt", "prepare/runtime-containerd", "prepare/pull-ahead"},
		conf+"EARLY_IMAGES=(a) NEEDED_IMAGES=(a b)\n")
	setup(m)
	m.serve(containerd)
	m.write(containerd.config, "version = 2\n", 0o644)
	m.write("usr/local/sbin/crictl", notingPuller, 0o755)
	// dpkg waits for the first pull when it gets to Kubernetes' packages, so the step would hang without the head start.
	const hook = "! grep -q kubelet || until test -s /standin/pulled; do sleep 0.05; done"
	m.write("etc/apt/apt.conf.d/wait", `DPkg::Pre-Install-Pkgs { "`+hook+`"; };`, 0o644)
	out, err := m.run(nil, "/bin/bash", "-c", "timeout 100 /bin/bash $1 prepare && until grep -q b /standin/pulled; do sleep 0.05; done",
		"boot", runner)
	if err != nil || strings.Contains(out, "FAILED") || !m.exists("opt/kubelet/configured") {
		t.Fatalf("%v\n%s", err, out)
	}
	if got := m.pulled(); got != "a b" || !strings.Contains(out, "runtime-containerd: nothing to do") {
		t.Errorf("the machine has pulled %q:\n%s", got, out)
	}
}

// A containerd that does not start is reported by its own step.
func TestHeadStartLeavesContainerdToItsStep(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachineWithSlowLink(t)
	m := newMachine(t, []string{"prepare/packages-apt", "prepare/runtime-containerd", "prepare/pull-ahead"}, conf+"EARLY_IMAGES=(a)\n")
	setup(m)
	m.write("usr/local/sbin/crictl", notingPuller, 0o755)
	m.write("usr/lib/systemd/system/containerd.service", "[Service]\nExecStart=/bin/false\n[Install]\n", 0o644)
	p := m.start(nil, "/bin/bash", runner, "prepare")
	p.waitFor(t, "runtime-containerd: FAILED at try 1")
	if out := p.out.String(); strings.Contains(out, "packages-apt: FAILED") || m.pulled() != "" {
		t.Errorf("the machine has pulled %q:\n%s", m.pulled(), out)
	}
}

// apt must not make room for Kubernetes by removing a package that the head start has just installed.
func TestHeadStartHidesNoConflict(t *testing.T) {
	t.Parallel()
	conf, setup := aptMachineWithSlowLink(t)
	m := newMachine(t, []string{"prepare/packages-apt"}, conf+"PACKAGES_EXTRA=(other-kubeadm)\n")
	setup(m)
	p := m.start(nil, "/bin/bash", runner, "prepare")
	p.waitFor(t, "FAILED at try 2", "two packages cannot be installed together")
	if out := p.out.String(); strings.Contains(out, "Removing other-kubeadm") {
		t.Errorf("apt has removed a package of the spec:\n%s", out)
	}
}
