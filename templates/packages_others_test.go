//go:build consumers

package templates

import (
	"os"
	"path/filepath"
	"regexp"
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

func (m *machine) wantState(name, state string) {
	m.t.Helper()
	if got := m.mustShell("dpkg-query -W -f '${db:Status-Status}' " + name); got != state {
		m.t.Errorf("%s is %s, want %s", name, got, state)
	}
}

// withEachApt runs a test with apt 2.6 and apt 3, on a machine with these steps.
func withEachApt(t *testing.T, steps []string, conf string, test func(t *testing.T, m *machine)) {
	onEach(t, "debian12-apt debian13-apt", func(t *testing.T, release, _ string) {
		m := newMachine(t, steps, conf)
		m.root = rootOf(t, release)
		test(t, m)
	})
}

// The first boot and gen apply stop at another program's unfinished package, and change nothing until it is finished.
func TestAptStopsAtAnUnfinishedAgent(t *testing.T) {
	t.Parallel()
	const named = "dpkg has not finished agent: "
	for state, agent := range unfinishedAgents {
		t.Run(state, func(t *testing.T) {
			withEachApt(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(extra)\n", func(t *testing.T, m *machine) {
				m.hasInstalled(debs{{"tool", "1", "", nil}})
				m.hasAgent(agent)
				m.offers(debs{{"tool", "2", "", nil}, {"extra", "1", "", nil}})
				wantTexts(t, m.firstFailure(""), named, "finish or remove the packages")
				m.listsUpdates("apt", "interrupted\n(?s:.*)listed\n")
				m.runsJob("apt", "packages=(extra) steps=(apply_download)", "undone download")
				m.logs(named)
				m.runsJob("apt", "patches=true steps=(apply_download)", "undone download")
				m.logs(named)
				m.runsJob("apt", "patches=true steps=(apply_updates)", "undone updates")
				m.wantDebs(map[string]string{"tool": "1", "extra": ""})
				m.wantState("agent", state)

				m.hasAgent(debs{{"agent", "1", "", nil}}) // dpkg -i, as the message says
				m.runsJob("apt", "packages=(extra) steps=(apply_packages apply_updates)", "done")
				m.wantDebs(map[string]string{"tool": "2", "extra": "1", "agent": "1"})
			})
		})
	}
}

func TestAptConfiguresAnUnpackedAgent(t *testing.T) {
	withEachApt(t, nil, "", func(t *testing.T, m *machine) {
		m.hasInstalled(debs{{"tool", "1", "", nil}, {"agent", "1", "", nil}})
		m.mustShell("dpkg --unpack /standin/www/old/agent_1_all.deb")
		m.offers(debs{{"tool", "2", "", nil}, {"extra", "1", "", nil}})
		m.runsJob("apt", "patches=true packages=(extra) steps=(apply_download)", "done")
		m.wantState("agent", "unpacked") // its script may restart a service, so it waits for the drain
		m.runsJob("apt", "patches=true steps=(apply_download apply_updates)", "done")
		m.wantDebs(map[string]string{"tool": "2", "agent": "1"})
	})
}

// Each update would harm the agent, or be harmed by it. Muster has an unfinished run too, which apt may repair by removals.
func TestUpdatesLeaveAnUnfinishedAgentAlone(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ agent, update, state string }{
		"it needs the old version":    {"Depends: tool (<< 2)\n", "", "half-configured"},
		"the update needs it":         {"", "Depends: agent\n", "half-configured"},
		"the update would replace it": {"Depends: absent\n", "Conflicts: agent\nReplaces: agent\n", "unpacked"},
	} {
		t.Run(name, func(t *testing.T) {
			withEachApt(t, nil, "", func(t *testing.T, m *machine) {
				m.hasInstalled(debs{{"tool", "1", "", nil}})
				m.hasAgent(debs{{"agent", "1", test.agent, map[string]string{"DEBIAN/postinst": failingScript}}})
				m.offers(debs{{"tool", "2", test.update, nil}})
				m.calls("apt-get -qq update; mark_packages")
				m.runsJob("apt", installUpdates, "undone updates")
				m.logs("dpkg has not finished agent: ")
				m.wantDebs(map[string]string{"tool": "1"})
				m.wantState("agent", test.state)
			})
		})
	}
}

// A run of an earlier release has no list of its packages, so any unfinished package may be another program's.
func TestAptRemovesNothingAfterAnEarlierRelease(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(tool)\n")
	m.hasAgent(unfinishedAgents["unpacked"])
	m.offers(debs{{"tool", "1", "", nil}})
	m.calls("commit packages.started")
	wantTexts(t, m.firstFailure(""), "dpkg has not finished agent: ")
	m.wantState("agent", "unpacked")
}

// Another program may leave a half-unpacked or broken package after the step has looked for such packages.
func TestAptUnpacksOnlyItsOwnPackagesAgain(t *testing.T) {
	t.Parallel()
	step, err := os.ReadFile("scripts/prepare/packages-apt.sh")
	must(t, err)
	unpackAgain := regexp.MustCompile(`(?ms)^unpack_again\(\) \{.*?^\}`).Find(step)
	if unpackAgain == nil {
		t.Fatal("the step has no function unpack_again")
	}
	start := "WAIT=0; mkdir -p $RUN; mark_packages; apt-get update\n" + string(unpackAgain) + "\n"
	halfUnpacked := func(t *testing.T) *machine {
		m := newMachine(t, nil, "")
		m.hasAgent(unfinishedAgents["half-installed"])
		m.offers(debs{{"agent", "1", "", nil}})
		return m
	}
	t.Run("Muster's", func(t *testing.T) {
		m := halfUnpacked(t)
		m.calls(start + "add_planned agent; unpack_again")
		m.wantState("agent", "installed")
	})
	t.Run("another program's", func(t *testing.T) {
		m := halfUnpacked(t)
		m.calls(start + "unpack_again")
		m.wantState("agent", "half-installed")
	})
	t.Run("next to a broken package", func(t *testing.T) {
		m := halfUnpacked(t)
		m.hasAgent(debs{{"broken", "1", "Depends: absent\n", nil}})
		m.mustShell("dpkg --force-depends --configure broken")
		m.calls(start + "add_planned agent; ! unpack_again")
		m.wantState("broken", "installed")
	})
}

func TestAptNotesItsOwnFailingPackage(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"prepare/packages-apt"}, "PACKAGES_BASE=(broken)\n")
	m.offers(debs{{"broken", "1", "", map[string]string{"DEBIAN/postinst": failingScript}}})
	m.start(nil, "/bin/bash", runner, "prepare").waitFor(t, "FAILED at try 2", "dpkg has not finished broken: ")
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
