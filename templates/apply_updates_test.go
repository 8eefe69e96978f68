//go:build consumers

package templates

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// These tests patch a machine with the real apt and dnf.

const (
	downloadUpdates = "restore_files=true patches=true steps=(apply_download)"
	installUpdates  = "steps=(apply_updates)"
)

// runsJob runs a job that changes no file, and demands its final state.
func (m *machine) runsJob(manager, conf, state string) {
	m.t.Helper()
	m.giveJob(manager, conf)
	yumWorker{m}.ends(startJob, state)
}

func (m *machine) giveJob(manager, conf string) {
	m.t.Helper()
	script, err := ApplyScript(manager)
	must(m.t, err)
	for name, text := range map[string]string{
		"apply.sh": string(script), "node.conf": m.read("etc/muster/node.conf"), "../state": "running start",
		"job.conf": "WAIT=0 POLL=0 manager=" + manager + " PACKAGES_BASE=() PACKAGES_RUNTIME=() PACKAGES_KUBERNETES=() " + conf,
	} {
		m.write(jobFolder+name, text, 0o600)
	}
}

func (m *machine) calls(commands string) string {
	m.t.Helper()
	out, err := m.run(nil, "/bin/bash", "-c", string(ApplyCalls())+commands)
	if err != nil {
		m.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// listsUpdates takes further variables after the name of the manager.
func (m *machine) listsUpdates(manager, want string) {
	m.t.Helper()
	out := m.calls("manager=" + manager + "; list_updates | cat; find /run /var/tmp -name 'muster-sources*'")
	if !regexp.MustCompile(`^boot \d+ \d+\n` + want + "$").MatchString(out) {
		m.t.Errorf("the list is not %q:\n%s", want, out)
	}
}

// hasInstalled installs packages, which no source has afterwards.
func (m *machine) hasInstalled(packages debs) {
	m.t.Helper()
	must(m.t, aptSources{www: m.base + "/standin/www"}.repository(m.t.TempDir(), "old", "", packages))
	m.mustShell("dpkg -i /standin/www/old/*.deb")
	m.outside("bin/kubectl", "#!/bin/sh\necho True")
}

func withConffile(version string) map[string]string {
	return map[string]string{"DEBIAN/conffiles": "/etc/tool.conf\n", "etc/tool.conf": version + "\n"}
}

func TestPatchWithApt(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.hasInstalled(debs{{"tool", "1", "", withConffile("1")}, {"pinned", "1", "", nil}, {"greedy", "1", "", nil}, {"victim", "1", "", nil},
		{"phased", "1", "", nil}})
	m.mustShell("echo edited >/etc/tool.conf; apt-mark hold pinned")
	m.write("etc/apt/apt.conf.d/zz-as-by-default", "APT::Install-Recommends true;\n", 0o644)
	m.offers(debs{{"tool", "2", "Depends: library\n", withConffile("2")}, {"library", "1", "Recommends: absent, nice\n", nil},
		{"nice", "1", "", nil}, {"pinned", "2", "", nil}, {"greedy", "2", "Conflicts: victim\n", nil},
		{"phased", "2", "Phased-Update-Percentage: 0\n", nil}})
	m.write("etc/apt/apt.conf.d/zz-phases", "APT::Get::Never-Include-Phased-Updates true;\n", 0o644)
	m.listsUpdates("apt", "update library 1\nupdate tool 2\nkept greedy\nsize 1\nlisted\n")
	m.runsJob("apt", downloadUpdates, "done")
	m.wantDebs(map[string]string{"tool": "1"})
	must(t, os.Remove(m.base+"/standin/www/base/tool_2_all.deb"))
	m.runsJob("apt", installUpdates, "done")
	m.wantDebs(map[string]string{"tool": "2", "library": "1", "pinned": "1", "greedy": "1", "victim": "1"})
	if got := m.read("etc/tool.conf"); got != "edited\n" {
		t.Errorf("the edited file has %q", got)
	}
	m.write("etc/apt/sources.list.d/gone.list", "deb [trusted=yes] http://127.0.0.1/gone ./\n", 0o644)
	m.listsUpdates("apt", "failed http://127.0.0.1/gone .*404.*\nkept greedy\nlisted\n")
}

func TestPatchStaysInItsRelease(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.hasInstalled(debs{{"tool", "1", "", nil}})
	offer := func(version, codename string) {
		m.offers(debs{{"tool", "2", "", nil},
			{"base-files", version, "", map[string]string{"usr/lib/os-release": "ID=debian\nVERSION_CODENAME=" + codename + "\n"}}})
	}
	offer("12.99", "bookworm")
	m.listsUpdates("apt", "update base-files 12.99\nupdate tool 2\nsize [01]\nlisted\n")
	offer("13.8", "trixie")
	m.listsUpdates("apt", "release trixie\nlisted\n")
	m.runsJob("apt", downloadUpdates, "undone download")
	m.runsJob("apt", installUpdates, "undone updates")
	m.wantDebs(map[string]string{"tool": "1"})
}

func TestPatchFinishesDpkgAfterAPowerCut(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.hasInstalled(debs{{"tool", "1", "", nil}})
	m.offers(debs{{"tool", "2", "", map[string]string{"DEBIAN/postinst": "#!/bin/sh\nmkdir -p /opt/tool; touch /opt/tool/begun\n" +
		"while [ -e /standin/hang/tool ]; do sleep 0.1; done\n"}}})
	m.runsJob("apt", downloadUpdates, "done")
	m.giveJob("apt", installUpdates)
	m.cutInPackage("tool", "-c", startJob)
	m.listsUpdates("apt", "interrupted\nsize 0\nlisted\n")
	yumWorker{m}.ends(bootJob, "undone updates")
	m.wantDebs(map[string]string{"tool": "2"})
	m.listsUpdates("apt", "listed\n")
}

// The source still has the old version, as a distribution has next to its security updates.
func TestPatchUnpacksAgainAfterAPowerCut(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.hasInstalled(debs{{"amd64-microcode", "1", "", nil}, {"tool", "1", "", nil}})
	m.offers(debs{{"amd64-microcode", "2", "", map[string]string{"DEBIAN/preinst": "#!/bin/sh\nsleep 1\n"}}, {"tool", "1", "", nil},
		{"tool", "2", "", map[string]string{"DEBIAN/preinst": "#!/bin/sh\nmkdir -p /opt/tool; touch /opt/tool/begun\n" +
			"while [ -e /standin/hang/tool ]; do sleep 0.1; done\n"}}})
	m.runsJob("apt", downloadUpdates, "done")
	m.giveJob("apt", installUpdates)
	m.cutInPackage("tool", "-c", startJob)
	m.write("ask", string(ApplyCalls())+"boot_time() { date +%s; }; maybe reboot_due >/due", 0o600)
	yumWorker{m}.ends("("+bootJob+"); bash /ask", "undone updates")
	if audit := m.mustShell("dpkg --audit"); audit != "" {
		t.Error(audit)
	}
	if due := m.read("due"); due != "the update of amd64-microcode\n" {
		t.Errorf("a reboot is due for %q", due)
	}
	m.listsUpdates("apt", "update tool 2\nsize [01]\nlisted\n")
}

func TestPackageWhoseScriptFailsIsMended(t *testing.T) {
	t.Parallel()
	fails := map[string]string{"DEBIAN/postinst": "#!/bin/sh\ntest -e /opt/mend\n"}
	for name, test := range map[string]struct {
		mend              debs
		download, job, is string
	}{
		"by its update": {debs{{"tool", "3", "", nil}}, "", installUpdates, "3"},
		"by another one's, with a new source": {debs{{"helper", "2", "", map[string]string{"opt/mend": ""}}}, "",
			"steps=(apply_packages apply_updates)", "2"},
		"by its old version": {debs{{"tool", "1", "", nil}}, "packages=(tool=1)", "steps=(apply_packages) packages=(tool=1)", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, nil, "")
			m.hasInstalled(debs{{"tool", "1", "", nil}, {"helper", "1", "", nil}})
			m.offers(debs{{"tool", "2", "", fails}})
			if test.job == installUpdates {
				m.mustShell("apt-get -qq update")
				m.runsJob("apt", installUpdates, "undone updates")
				m.logs("wait for an update", "is still unfinished")
			} else { // this leaves the same, and is quicker
				m.calls("commit packages.started; ! dpkg -i /standin/www/base/tool_2_all.deb")
			}
			m.offers(test.mend)
			m.runsJob("apt", downloadUpdates+" "+test.download, "done")
			m.runsJob("apt", test.job, "done")
			m.wantDebs(map[string]string{"tool": test.is})
			m.mustShell("[[ ! $(dpkg --audit) && ! -e /var/lib/muster/packages.started ]]")
		})
	}
}

func (m *machine) logs(texts ...string) {
	m.t.Helper()
	for _, text := range texts {
		if log := m.read("var/lib/muster/apply/log"); !strings.Contains(log, text) {
			m.t.Errorf("the log lacks %q:\n%s", text, log)
		}
	}
}

// A mirror keeps its URL, and gets Kubernetes' next minor version.
func TestSourceGetsAnotherOrigin(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.hasInstalled(debs{{"tool", "1", "", nil}})
	offer := func(version, codename string) {
		m.offers(debs{{"tool", version, "", nil}})
		m.outside("www/base/Release", "Origin: v"+version+"\nLabel: v"+version+"\nCodename: "+codename+"\n"+
			m.readOutside("www/base/Release"))
		m.mustShell("touch -d '" + version + " minutes' /standin/www/base/*")
	}
	offer("1", "deb")
	m.mustShell("apt-get -qq update")
	offer("2", "deb")
	m.listsUpdates("apt", "update tool 2\nsize [01]\nlisted\n")
	m.runsJob("apt", "steps=(apply_download) packages=(tool=2)", "done")
	offer("3", "other")
	m.runsJob("apt", "steps=(apply_download) packages=(tool=3)", "undone download")
	m.mustShell("tail -n 4 /var/lib/muster/apply/log | grep \"changed its 'Codename'\"")
}

// The publisher's latest patch was for the older minor version, and the mirror keeps the dates.
func TestNextMinorHasEarlierDate(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	offer := func(minor, year string) {
		m.offers(debs{{"kubeadm", minor + ".1", "", nil}})
		m.outside("www/base/Release", "Label: isv:kubernetes:core:stable:v"+minor+"\n"+
			strings.Replace(m.readOutside("www/base/Release"), "Jan 2099", "Jan "+year, 1))
		m.mustShell("touch -d " + year + "-01-01 /standin/www/base/*")
	}
	const packages = "packages=(kubeadm=1.37.1)"
	plans := func(want string) {
		t.Helper()
		out, err := m.run(nil, "/bin/bash", "-c", string(ApplyCalls())+"manager=apt "+packages+"\nfind_missing_downloads | cat")
		if err != nil || out != want {
			t.Errorf("the plan finds %q, want %q: %v", out, want, err)
		}
	}
	offer("1.36", "2026")
	m.mustShell("apt-get -qq update")
	plans("lacks packages 0\n")
	offer("1.37", "2025")
	plans("")
	m.mustShell("apt-cache show kubeadm=1.36.1") // the plan has changed nothing
	m.runsJob("apt", "steps=(apply_download) "+packages, "done")
	offer("1.36", "2024") // apt still ignores a replay, because the lists of the wanted version stay
	plans("")
}

func TestPatchWithDnf(t *testing.T) {
	m := newYumWorker(t)
	m.write(yumSource, strings.Replace(m.read(yumSource), "v1.33", "v1.34", 1), 0o644)
	m.mustShell("cd /standin/www; rpm -i --nodeps --nosignature docker/containerd.io-*.rpm unpatched/*.rpm; echo edited >/etc/tool.conf")
	source := func(name string) {
		renamed := strings.NewReplacer("[base]", "["+name+"]", "/base/", "/"+name+"/")
		m.write("etc/yum.repos.d/patches.repo", renamed.Replace(m.read("etc/yum.repos.d/base.repo")), 0o644)
	}
	source("next-release")
	m.listsUpdates("yum", "release 8\nlisted\n")
	m.runsJob("yum", installUpdates, "undone updates")

	source("patches")
	const kept = "kept greedy\nkept helper\nkept needy\n"
	m.listsUpdates("yum", kept+"update ipset 7.5-1.el7\nupdate kernel 6.12.1-1.el10\nupdate tool 2-1\nsize 1\nlisted\n")
	m.runsJob("yum", downloadUpdates, "done")
	m.runsJob("yum", installUpdates, "done")
	const want = "victim-1-1.noarch\ntool-2-1.noarch\nkubelet-1.33.4-1.noarch\ncontainerd.io-1.6.33-3.1.el7.noarch\n" +
		"2\nedited\nof-the-package\n"
	got := m.mustShell("rpm -q victim tool kubelet containerd.io; rpm -q kernel | wc -l; cat /etc/tool.conf{,.rpmnew}")
	if got != want {
		t.Errorf("the machine has:\n%s", got)
	}
	m.listsUpdates("yum", kept+"listed\n")
}

// No source has the old package, and the new one's containerd does not answer.
func TestContainerdGoesBackToItsFiles(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	runtime := func(version, answer string) map[string]string {
		return map[string]string{"usr/bin/containerd": "#!/bin/sh\necho " + version, "usr/bin/ctr": "#!/bin/sh\necho " + answer}
	}
	const works, replaces = "io.containerd.grpc.v1 cri - ok", "Conflicts: containerd\nReplaces: containerd\n"
	m.hasInstalled(debs{{"containerd", "1", "", runtime("1", works)}, {"bystander", "1", "", nil}})
	m.outside("bin/systemctl", "#!/bin/sh\n")
	for _, test := range []struct{ version, fields, answer, state, runs string }{
		{"2", replaces + "Breaks: bystander\n", works, "undone containerd", "1\n"},
		{"3", replaces, "broken", "undone containerd", "1\n"},
		{"4", replaces, works, "done", "4\n"},
	} {
		m.offers(debs{{"containerd.io", test.version, test.fields, runtime(test.version, test.answer)}})
		m.mustShell("apt-get -qq update")
		m.runsJob("apt", "steps=(apply_containerd) containerd_packages=(containerd.io) old_runtime=(containerd containerd.io)", test.state)
		if got := m.mustShell("/usr/bin/containerd"); got != test.runs {
			t.Errorf("after the package %s, containerd is %s", test.version, got)
		}
		m.wantDebs(map[string]string{"bystander": "1"})
	}
}

func TestRebootIsDue(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	const (
		since  = `in_container() { false; }; uname() { echo 6.1.0-9-amd64; }; boot_time() { echo "$began"; }; began=$(($(date +%s) - 60))`
		staged = "mkdir -p /run/ostree; touch /run/ostree/staged-deployment; ostree() { echo '  fedora-coreos 1.0 (staged)'; }"
		lists  = "/var/lib/dpkg/info/"
	)
	for _, test := range []struct{ before, want string }{
		{"", ""},
		{"touch /boot/vmlinuz-6.1.0-{8-amd64,11-cloud-amd64} /boot/vmlinuz-0-rescue-9", ""},
		{"touch /boot/vmlinuz-6.1.0-10-amd64", "the kernel 6.1.0-10-amd64\n"},
		{"touch /boot/vmlinuz-6.1.0-10-amd64; began=$(($(date +%s) + 1))", ""}, // the boot loader has passed it over
		{"touch /boot/vmlinuz-6.1.0-9-amd64", "the kernel 6.1.0-9-amd64\n"},
		{"uname() { echo 5.14.0-9.el9.x86_64; }; touch /boot/vmlinuz-5.14.0-10.el9_1.x86_64", "the kernel 5.14.0-10.el9_1.x86_64\n"},
		{"uname() { echo 5.14.0-9.el9_1.x86_64; }; touch /boot/vmlinuz-5.14.0-9.el9_1.0.1.x86_64",
			"the kernel 5.14.0-9.el9_1.0.1.x86_64\n"},
		{"touch /run/reboot-required", "the system's mark /run/reboot-required\n"},
		{"update_engine_client() { echo CURRENT_OP=UPDATE_STATUS_IDLE; }", ""},
		{"update_engine_client() { echo CURRENT_OP=UPDATE_STATUS_UPDATED_NEED_REBOOT; }", "a staged update of the system\n"},
		{staged, "a staged update of the system\n"},
		{staged + "; touch /run/ostree/staged-deployment-locked", ""},
		{"touch " + lists + "{libc6:*,intel-microcode}.list", "the update of intel-microcode, libc6\n"},
		{"commit bootstrap.done", ""}, // the first boot has installed them
	} {
		got := m.calls(since + "\ntimeout() { \"${@:2}\"; }; rm -rf /boot/vmlinuz-* /run/ostree /run/reboot-required\n" + test.before +
			"\nmaybe reboot_due")
		if got != test.want {
			t.Errorf("after %s: %q, want %q", test.before, got, test.want)
		}
	}
}

func TestPatchAfterAKeyHasExpired(t *testing.T) {
	onEach(t, "debian12-apt", func(t *testing.T, release, manager string) {
		m := newKeyMachine(t, release, manager, "before")
		m.mustShell("mv /etc/apt/sources.list /etc/apt/sources.list.d/kubernetes.list")
		m.offer("v1.37", m.extended)
		m.mustRun("prepare")
		m.age()
		m.publish("after")
		list := m.calls("manager=apt; list_updates | cat")
		if !strings.Contains(list, "update kubelet") || strings.Contains(list, "failed") {
			t.Error(list)
		}
		if m.read(m.file) != m.expired {
			t.Error("the list has changed the key")
		}
		m.wantJob(downloadUpdates, "done")
		m.wantJob(installUpdates, "done")
		m.wantDebs(map[string]string{"kubelet": "1.34.9-1.1"})
	})
}

func TestJobNamesTheHolderOfAptsLock(t *testing.T) {
	t.Parallel()
	m := newMachine(t, nil, "")
	m.write("hold", "import fcntl, time\nf = open('/var/lib/dpkg/lock-frontend', 'w')\nfcntl.lockf(f, fcntl.LOCK_EX)\n"+
		"open('/held', 'w')\ntime.sleep(600)\n", 0o600)
	out := m.calls(`WAIT=60; mkdir -p $RUN; python3 /hold & holder=$!
wait_for test -e /held
apt_get install >/dev/null &
is_named() { lock_holder | grep .; }
wait_for is_named; kill $holder; wait; lock_holder`)
	if len(regexp.MustCompile(`python3 \(process \d+\)`).FindAllString(out, -1)) != 1 {
		t.Error(out)
	}
}

// dnf cannot install the unfinished package again, because the source has only its update by now.
func TestPatchMendsWhatDnfCannotRepair(t *testing.T) {
	m := newYumWorker(t)
	m.calls("note_packages; rpm -i --nosignature /standin/www/unpatched/tool-1.rpm; cd /etc/yum.repos.d; rm docker.repo kernels.repo\n" +
		"sed -i 's/base\\b/patches/' base.repo")
	m.runsJob("yum", installUpdates, "done")
	m.wantPackages(t, "tool 2-1")
}
