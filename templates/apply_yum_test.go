//go:build consumers

package templates

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
)

// These tests take a worker from 1.33 to 1.34 with the jobs of gen apply, and the real dnf and rpm.

const (
	kubeletUnit   = "/usr/lib/systemd/system/kubelet.service"
	kubeadmDropIn = kubeletUnit + ".d/10-kubeadm.conf"
	yumSource     = "/etc/yum.repos.d/kubernetes.repo"
	downloadJob   = "restore_files=true steps=(apply_files apply_download) packages=('kubelet-1.34.3-*' 'kubeadm-1.34.3-*')"
	upgradeJob    = "steps=(apply_files apply_packages apply_kubeadm apply_kubelet) new_kubelet=true " +
		"kubeadm_packages=('kubeadm-1.34.3-*') kubelet_packages=('kubelet-1.34.3-*')"
)

type yumWorker struct{ *machine }

func newYumWorker(t *testing.T) yumWorker {
	t.Parallel()
	conf, setup := yumMachine(t)
	m := newMachine(t, []string{"prepare/packages-yum"},
		conf+"PACKAGES_RUNTIME=() PACKAGES_EXTRA=() PACKAGES_KUBERNETES=('kubelet-1.33.4-*' 'kubeadm-1.33.4-*')\n")
	setup(m)
	m.write(yumSource, strings.Replace(m.read(yumSource), "/kubernetes/", "/v1.33/", 1), 0o644)
	must(t, os.Remove(m.path("usr/local/sbin/kubeadm")))
	m.mustRun("prepare")
	m.outside("bin/systemctl", "#!/bin/sh\n")
	m.outside("bin/kubectl", "#!/bin/sh\ncase $* in *lease*) date +%N ;; *) echo True ;; esac")
	return yumWorker{m}
}

// give writes a job that has the package source of 1.34.
func (m yumWorker) give(job string) {
	m.t.Helper()
	script, err := ApplyScript("yum")
	must(m.t, err)
	source := m.read(yumSource)
	for name, text := range map[string]string{
		"apply.sh": string(script), "node.conf": m.read("etc/muster/node.conf"), "../state": "running start",
		"file": strings.Replace(source, "v1.33", "v1.34", 1),
		"job.conf": fmt.Sprintf(`WAIT=60 manager=yum version=v1.34.3 PACKAGES_BASE=() PACKAGES_KUBERNETES=()
file_paths=(%s) file_sources=(job/file) file_modes=(644) file_owners=(root:root) file_seen=(%x)
%s`, yumSource, sha256.Sum256([]byte(source)), job),
	} {
		m.write(jobFolder+name, text, 0o600)
	}
}

func (m yumWorker) ends(script, state string) {
	m.t.Helper()
	out, err := m.run(nil, "/bin/bash", "-c", script)
	if got := m.read("var/lib/muster/apply/state"); err != nil || got != state+"\n" {
		m.t.Fatalf("%v: the state is %q, not %q\n%s", err, got, state, out)
	}
}

// has demands a minor version of all that the kubelet starts with, and of the package source.
func (m yumWorker) has(minor string) {
	m.t.Helper()
	for _, file := range []string{"usr/bin/kubelet", kubeletUnit, kubeadmDropIn, yumSource} {
		if got := m.read(file); !strings.Contains(got, minor) {
			m.t.Errorf("%s is not of %s: %q", file, minor, got)
		}
	}
	if got := m.read("etc/sysconfig/kubelet"); !strings.Contains(got, "of-the-document") {
		m.t.Errorf("the kubelet's environment is %q", got)
	}
}

// upgrades demands that the job succeeds, and that rpm has each package once, also after an update of the system.
func (m yumWorker) upgrades() {
	m.t.Helper()
	m.give(upgradeJob)
	m.ends(startJob, "done")
	m.has("v1.34")
	out, err := m.run(nil, "/bin/bash", "-ec", "yum -y --repo kubernetes upgrade >/dev/null; rpm -V --noconfig kubelet kubeadm\n"+
		"rpm -q kubelet kubeadm; find /var/cache/dnf -name '*.rpm'")
	if err != nil || out != "kubelet-1.34.3-1.noarch\nkubeadm-1.34.3-1.noarch\n" || !m.exists("opt/kubelet/configured") {
		m.t.Errorf("%v\n%s", err, out)
	}
}

// A gap in the mirror changes nothing. After the download, no package is fetched again.
func TestJobUpgradesWithYum(t *testing.T) {
	m := newYumWorker(t)
	served, gone := m.base+"/standin/www/v1.34/kubelet-1.34.3.rpm", m.base+"/gone"
	must(t, os.Rename(served, gone))
	m.give(downloadJob)
	m.ends(startJob, "undone download")
	if log := m.read("var/lib/muster/apply/log"); !strings.Contains(log, "kubelet-1.34.3") {
		t.Errorf("the log does not name the package:\n%s", log)
	}
	must(t, os.Rename(gone, served))
	m.give(downloadJob)
	m.ends(startJob, "done")
	m.has("v1.33")
	must(t, os.Remove(served))
	m.upgrades()
}

func TestPlanFindsGapsWithYum(t *testing.T) {
	m := newYumWorker(t)
	source := m.read(yumSource)
	for _, test := range []struct{ old, new, want string }{
		{"v1.33", "v1.34", "lacks packages 1\n"},
		{"v1.33", "v1.99", "lacks packages 0\nlacks packages 1\n"},
		{"baseurl=", "baseurl=http://127.0.0.1:1/", "unknown packages 0\nunknown packages 1\n"},
	} {
		m.write("root/source", strings.Replace(source, test.old, test.new, 1), 0o600)
		out, err := m.run(nil, "/bin/bash", "-c", string(ApplyCalls())+`manager=yum packages=('kubelet-1.34.3-*' 'kubeadm-1.34.77-*')
source_paths=(`+yumSource+`) source_texts=("$(cat /root/source)")
find_missing_downloads | cat
find /run /var/tmp -name 'muster-sources*'`)
		if err != nil || out != test.want {
			t.Errorf("with %s: %v\n%s", test.new, err, out)
		}
	}
	m.has("v1.33")
}

// rpm does not sync, so the new files may be empty. Without its unit no kubelet starts, and gen has no way in.
// The next job is undone too, after rpm has finished.
func TestJobSurvivesACutInYum(t *testing.T) {
	m := newYumWorker(t)
	m.give(upgradeJob)
	m.cutInPackage("kubelet", "-c", startJob)
	for _, file := range []string{"usr/bin/kubelet", kubeletUnit} {
		must(t, os.Truncate(m.path(file), 0))
	}
	m.ends(bootJob, "undone kubelet")
	m.has("v1.33")
	m.give(downloadJob)
	m.ends(startJob, "done")
	m.give(upgradeJob + " steps+=(apply_runtime)") // which fails without KillMode=process
	m.ends(startJob, "undone runtime")
	m.has("v1.33")
	m.upgrades()
}
