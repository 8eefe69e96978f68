//go:build consumers

package templates

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// In these tests a second program installs packages with the real rpm, dnf or dpkg, as a cloud's agent does.

const (
	installAgent = "rpm -U --nosignature /standin/www/agents/agent-3.3.rpm"
	// agentHoldsLock starts an installation that keeps rpm's lock until Muster has been refused.
	agentHoldsLock = "mkdir -p /standin/hang; touch /standin/hang/agent; " + installAgent + " &\n" +
		"{ until grep -qs 'waiting for another program' /standin/console /var/lib/muster/apply/log; do sleep 0.1; done\n" +
		"rm /standin/hang/agent; } &\nuntil [[ -e /opt/agent/begun ]]; do sleep 0.1; done\n"
)

func TestYumWaitsForAnotherRPM(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf+"PACKAGES_RUNTIME=() PACKAGES_EXTRA=()\n")
	setup(m)
	m.mustShell("export MUSTER_WAIT=100\n" + agentHoldsLock + runPrepare)
	m.wantPackages(t, "kubelet 1.17.4-0", "agent 3.3-1")
}

// The step that installs the kubelet has only one try.
func TestJobWaitsForAnotherRPM(t *testing.T) {
	m := newYumWorker(t)
	m.give("steps=(apply_files apply_kubelet) new_kubelet=true kubelet_packages=('kubelet-1.34.3-*')")
	m.ends(agentHoldsLock+startJob, "done")
	m.wantPackages(t, "kubelet 1.34.3-1", "agent 3.3-1")
	if !m.exists("opt/agent/configured") {
		t.Error("the job has not waited for the agent")
	}
}

// After a power cut, an agent installs a package from a file, and one from a source. Only Muster's are installed again.
func TestYumRepairsOnlyItsOwnPackages(t *testing.T) {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"}, conf+"PACKAGES_KUBERNETES=() PACKAGES_EXTRA=()\n")
	setup(m)
	m.write("etc/dnf/dnf.conf", m.read("etc/dnf/dnf.conf")+"debuglevel=0\n", 0o644)
	m.cutInPackage("docker-ce", runner, "prepare")
	m.write("etc/agent.conf", "replaced by the agent\n", 0o644)
	m.mustShell(installAgent + "; yum -y install vim; cd /opt/packages; echo >vim-enhanced; echo >container-selinux")
	m.mustRun("prepare")
	m.wantPackages(t, "container-selinux 2.119.2-1.el7")
	if !m.exists("opt/docker-ce/configured") {
		t.Error("the interrupted script did not run again")
	}
	if m.read("opt/packages/vim-enhanced") != "\n" || !m.exists("etc/agent.conf.rpmorig") {
		t.Error("the agent's packages or their files were changed")
	}
}

// Earlier releases did not list their packages. Those that a source offers are installed again, and the others are reported.
func TestYumRepairsAfterAnEarlierRelease(t *testing.T) {
	m := newYumWorker(t)
	m.calls("note_packages; rm $PLANNED; " + installAgent + "; rpm -i /standin/www/base/vim*.rpm; echo >/opt/packages/vim-enhanced")
	wantTexts(t, m.mustRun("prepare"), "agent-3.3-1.noarch is not installed again")
	m.wantPackages(t, "vim-enhanced 7.4.629-8.el7")
}

// A source that dnf skips must not make the step accept a damaged package.
func TestYumKeepsFailingForItsDamagedPackage(t *testing.T) {
	t.Parallel()
	m := cutYum(t)
	m.write("opt/packages/container-selinux", "", 0o644)
	must(t, os.Remove(m.path("etc/yum.repos.d/base.repo")))
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "container-selinux-2.119.2-1.el7.noarch is damaged", "FAILED at try 1")
}

const failingScript = "#!/bin/sh\nexit 1\n"

// unfinishedAgents are the states in which dpkg -i can leave a package, by dpkg's names.
var unfinishedAgents = map[string]debs{
	"half-configured": {{"agent", "1", "", map[string]string{"DEBIAN/postinst": failingScript}}},
	"unpacked":        {{"agent", "1", "Depends: absent\n", nil}},
	"half-installed":  {{"agent", "1", "", map[string]string{"DEBIAN/preinst": failingScript, "DEBIAN/postrm": failingScript}}},
}

// hasAgent runs dpkg -i for packages that no source offers.
func (m *machine) hasAgent(packages debs) {
	m.t.Helper()
	must(m.t, aptSources{www: filepath.Join(m.base, "standin/www")}.repository(m.t.TempDir(), "agent", "", packages))
	m.mustShell("dpkg -i /standin/www/agent/*.deb || :")
}

func (m *machine) wantAgent(state string) {
	m.t.Helper()
	if got := m.mustShell("dpkg-query -W -f '${db:Status-Status}' agent; find /var/lib/dpkg -name 'status.muster*'"); got != state {
		m.t.Errorf("the agent's package is %s, want %s; or the copy of dpkg's status is left", got, state)
	}
}

// The first boot and gen apply neither stop for another program's unfinished package, nor remove it.
func TestAptGoesPastAnUnfinishedAgent(t *testing.T) {
	t.Parallel()
	for state, agent := range unfinishedAgents {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(tool)\n")
			m.outside("bin/kubectl", "#!/bin/sh\necho True")
			m.hasAgent(agent)
			m.offers(debs{{"tool", "1", "Depends: library\n", nil}, {"library", "1", "", nil}})
			if out := m.mustShell(runPrepare); !strings.Contains(out, "another program has not finished installing agent") {
				t.Errorf("the package is not reported:\n%s", out)
			}
			m.wantDebs(map[string]string{"tool": "1", "library": "1"})

			m.offers(debs{{"tool", "2", "", nil}, {"extra", "1", "", nil}})
			m.listsUpdates("apt", "update tool 2\nsize [01]\nlisted\n")
			m.runsJob("apt", "patches=true packages=(extra) steps=(apply_download apply_packages apply_updates)", "done")
			m.wantDebs(map[string]string{"tool": "2", "extra": "1"})
			m.wantAgent(state)
		})
	}
}

// Other packages depend on the unfinished one or clash with it, and it depends on an old kernel's headers.
func TestAptKeepsTheRelationsOfAnUnfinishedAgent(t *testing.T) {
	t.Parallel()
	const headers = "linux-headers-6.1.0-1-amd64"
	m := newMachine(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(tool)\n")
	m.outside("bin/kubectl", "#!/bin/sh\necho True")
	m.hasAgent(debs{{"agent", "1", "", nil}, {"plugin", "1", "Depends: agent\n", nil}, {headers, "1", "", nil}})
	m.mustShell("rm /standin/www/agent/*; apt-mark auto " + headers)
	m.hasAgent(debs{{"agent", "2", "Depends: " + headers + "\n", unfinishedAgents["half-configured"][0].files}})
	m.offers(debs{{"tool", "1", "", nil}})
	m.mustShell(runPrepare + "; sleep 1")
	if old := m.calls("old_kernels_apt"); old != "" {
		t.Errorf("the plan would remove %s", old)
	}

	m.offers(debs{{"tool", "2", "Conflicts: agent\nReplaces: agent\n", nil}})
	m.listsUpdates("apt", "kept tool\nlisted\n")
	m.runsJob("apt", "patches=true steps=(apply_download apply_updates)", "done")
	m.wantDebs(map[string]string{"tool": "1", "plugin": "1"})
	m.wantAgent("half-configured")
}

// dpkg unpacks a package that an installed one breaks, and refuses to configure it.
func TestAptGoesPastABrokenAgent(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(tool)\n")
	m.hasAgent(debs{{"library", "1", "Breaks: agent\n", nil}})
	m.mustShell("rm /standin/www/agent/*")
	m.hasAgent(debs{{"agent", "1", "", nil}})
	m.offers(debs{{"tool", "1", "", nil}})
	m.mustShell(runPrepare)
	m.wantDebs(map[string]string{"tool": "1", "library": "1"})
	m.wantAgent("unpacked")
}

// Somebody makes a plan during a job. Here a hook of the job's apt runs the plan.
func TestAptKeepsItsCopyOfTheStatusDuringAPlan(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.hasAgent(unfinishedAgents["unpacked"])
	m.offers(debs{{"tool", "1", "", nil}})
	m.outside("plan", string(ApplyCalls())+"run_apt -qs upgrade")
	m.calls("apt-get update; " +
		"run_apt -y install tool -o 'DPkg::Pre-Invoke::=bash /standin/plan && ls /var/lib/dpkg/status.muster*' || :")
	m.wantDebs(map[string]string{"tool": "1"})
}

// A failing script does not stop the step if another program has installed the package, but does if Muster has.
func TestAptTellsWhoseScriptFails(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(tool)\n")
	agent := unfinishedAgents["half-configured"]
	m.hasAgent(agent)
	m.offers(append(debs{{"tool", "1", "", nil}, {"broken", "1", "", agent[0].files}}, agent...))
	m.mustShell(runPrepare)
	m.wantDebs(map[string]string{"tool": "1"})
	m.write("etc/muster/node.conf", baseConf+"PACKAGES_BASE=(broken)\n", 0o600)
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "FAILED at try 2")
	if got := m.read("var/lib/muster/packages.planned"); got != "broken\n" {
		t.Errorf("Muster's packages are %q", got)
	}
}

// The agent's package comes between two tries, with an empty configuration file.
func TestAptRenewsOnlyItsOwnConfiguration(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(tool)\n")
	m.offers(debs{{"tool", "1", "", withConffile("1")}})
	m.calls("WAIT=0; mkdir -p $RUN; mark_packages; apt-get update; apt_install tool; : >/etc/tool.conf")
	m.hasAgent(debs{{"agent", "1", "", map[string]string{"DEBIAN/conffiles": "/etc/agent.conf\n", "etc/agent.conf": ""}}})
	m.mustShell(runPrepare)
	if m.read("etc/tool.conf") != "1\n" || !m.exists("etc/agent.conf") {
		t.Error("Muster's file is still empty, or the agent's is gone")
	}
}
