//go:build consumers

package templates

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
)

const (
	jobFolder = "var/lib/muster/apply/job/"
	etcdPod   = "etc/kubernetes/manifests/etcd.yaml"
	apiPod    = "etc/kubernetes/manifests/kube-apiserver.yaml"
	// The unit's commands at a boot, and when gen starts it.
	afterBoot = `mkdir -p /run/active /run/muster; touch /run/active/{kubelet,containerd}.service; job=/` + jobFolder + `apply.sh
if [[ -e $job ]]; then bash $job mend; `
	bootJob  = afterBoot + "bash $job run; fi"
	startJob = afterBoot + "touch /run/muster/apply.go; CUTS=$1 bash $job run; fi"
)

// jobMachine has a job that changes, adds and removes a file, before further steps.
func jobMachine(t *testing.T, steps, conf string) *machine {
	m := newMachine(t, nil, "")
	script, err := ApplyScript("apt")
	must(t, err)
	for name, text := range map[string]string{
		jobFolder + "apply.sh": string(script), jobFolder + "node.conf": baseConf, jobFolder + "record": "new", jobFolder + "file": "new",
		jobFolder + "job.conf": fmt.Sprintf(`WAIT=0 steps=(apply_files %s) file_paths=(/etc/changed "/etc/it's/added" /etc/removed)
file_sources=(job/file job/file '') file_modes=(600 644) file_owners=(root:root root:adm) file_seen=(%x '' %[2]x)
%s`, steps, sha256.Sum256([]byte("old")), conf),
		"var/lib/muster/apply/state": "running start", "var/lib/muster/record": "old", "etc/changed": "old", "etc/removed": "old",
		etcdPod: "image: etcd:3.5.32-0\n", apiPod: "old",
	} {
		m.write(name, text, 0o644)
	}
	m.outside("bin/kubectl", "#!/bin/sh\necho True")
	m.outside("bin/kubeadm", "#!/bin/sh\necho 'image: etcd:3.6.5-0' >/"+etcdPod+"; rm /"+apiPod+"; exit 1")
	return m
}

// outcome demands that the job is done as a whole or not at all, and returns its state.
func (m *machine) outcome(script string) string {
	m.t.Helper()
	out, err := m.run(nil, "/bin/bash", "-c", script)
	state, got := m.read("var/lib/muster/apply/state"), ""
	for _, name := range []string{"etc/changed", "etc/it's/added", "etc/removed", "var/lib/muster/record", jobFolder + "file"} {
		text, _ := os.ReadFile(m.path(name)) // some must be missing
		got += string(text) + ","
	}
	want := map[string]string{"done": "new,new,,new,,", "undone": "old,,old,old,,"}[strings.Fields(state)[0]]
	if err != nil || got != want {
		m.t.Fatalf("%v: the state is %q, and the files are %q\n%s", err, state, got, out)
	}
	return strings.TrimSpace(state)
}

func TestJobSurvivesPowerCuts(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "", "")
	all := os.Getenv(everyCut) != ""
	if all {
		m.ownDisk()
	}
	if out, err := m.runAndCut(startJob, "1"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cuts := m.cuts(false)
	if !all {
		cuts = spread(cuts, 10)
	}
	states := map[string]int{}
	for _, c := range cuts {
		t.Logf("cut before %s", c.command)
		m.goOnAfter(c)
		must(t, os.RemoveAll(m.base+"/"+ownDisk))
		must(t, os.MkdirAll(m.base+"/work", 0o755))
		states[m.outcome(bootJob)]++
	}
	if states["done"] == 0 || states["undone files"] == 0 {
		t.Errorf("the cuts have led to %v", states)
	}
}

func TestJobUndoesItself(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ steps, conf, state, etcd string }{
		{"apply_health", "", "done", "3.5"},
		{"apply_confirm", "", "undone confirm", "3.5"},
		{"", "file_seen[2]=", "undone files", "3.5"},               // a file has appeared since the plan
		{"apply_runtime", "", "undone runtime", "3.5"},             // the unit lacks KillMode=process
		{"apply_control-plane", "", "undone control-plane", "3.6"}, // etcd never goes back
	} {
		m := jobMachine(t, test.steps, test.conf)
		state := m.outcome(startJob)
		if state != test.state || m.read(apiPod) != "old" || !strings.Contains(m.read(etcdPod), test.etcd) ||
			strings.Contains(m.readOutside("log"), "restart") {
			t.Errorf("%v: the state is %q, and etcd has %s\n%s", test, state, m.read(etcdPod), m.readOutside("log"))
		}
	}
}

func TestJobChangesLogins(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "apply_accounts apply_logins", "new_users=(new) key_users=(old new) groups_joined=(new:adm) groups_left=(old:adm)")
	for name, text := range map[string]string{"keys/old/dropped": "AAAAbob\n\n", "keys/old/added": "", "keys/new/dropped": "",
		"keys/new/added": "ssh-rsa AAAAdan it's $HOME\n", "passwords": "old:*\nnew:$6$only-for-tests\n"} {
		m.write(jobFolder+name, text, 0o600)
	}
	m.outcome(`useradd -mG adm -p x old; runuser -u old -- sh -c 'cd /home/old; mkdir -p .ssh/authorized_keys.d
printf "no-pty ssh-rsa AAAAbob\nssh-rsa AAAAcarol" | tee .ssh/authorized_keys .ssh/authorized_keys.d/ignition'
` + startJob)
	for file, want := range map[string]string{"old/.ssh/authorized_keys": "ssh-rsa AAAAcarol\n",
		"old/.ssh/authorized_keys.d/ignition": "ssh-rsa AAAAcarol\n", "new/.ssh/authorized_keys": "ssh-rsa AAAAdan it's $HOME\n"} {
		if got := m.read("home/" + file); got != want {
			t.Errorf("%s has %q", file, got)
		}
	}
	for _, want := range []string{"\nold:*:", "\nnew:$6$only-for-tests:", "\nadm:x:4:new\n"} {
		if !strings.Contains(m.read("etc/shadow")+m.read("etc/group"), want) {
			t.Errorf("no line has %q", want)
		}
	}
}

func TestJobLoadsModules(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "prepare_modules", "in_container() { false; }")
	m.write(jobFolder+"node.conf", baseConf+"MODULES=(only_for_tests)", 0o600)
	m.outside("bin/modprobe", "#!/bin/sh\necho \"$*\" >>/standin/log")
	if state := m.outcome(startJob); state != "done" || !strings.Contains(m.readOutside("log"), "-- only_for_tests") {
		t.Errorf("%s\n%s", state, m.readOutside("log"))
	}
}

func TestCallsSpareWhatIsNeeded(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "", "")
	m.write("calls", string(ApplyCalls())+`"$@"`, 0o644)
	m.write(jobFolder+"kept.done", "/etc/changed\n", 0o644)
	out, err := m.run(nil, "/bin/bash", "-c", `bash /calls clean_up >/dev/null; bash /calls start_job other 0
echo cut | bash /calls save_record 99
bash /calls restart_machine of-an-earlier-boot
touch -d yesterday /var/lib/muster/init.done /`+etcdPod+`
bash /calls edited_since_kubeadm; bash /calls packaged /etc/changed /etc/debian_version`)
	want := "another job has not ended: see systemctl status muster-apply.service\n/" + apiPod + "\n/etc/debian_version\n"
	if err != nil || out != want || m.read(jobFolder+"kept.done") == "" || m.read("var/lib/muster/record") != "old" ||
		m.readOutside("log") != "" {
		t.Errorf("%v\n%s%s", err, out, m.readOutside("log"))
	}
}

func TestJobDeletesOnlyItsOwnCopyOfEtcd(t *testing.T) {
	t.Parallel()
	const copies = "etc/kubernetes/tmp/kubeadm-backup-etcd-"
	for _, ready := range []string{"True", "False"} {
		m := jobMachine(t, "apply_control-plane", "")
		m.write(copies+"older/db", "data", 0o600)
		m.outside("bin/kubeadm", "#!/bin/sh\nmkdir /"+copies+"new")
		m.outside("bin/kubectl", "#!/bin/sh\necho "+ready)
		out, err := m.run(nil, "/bin/bash", "-c", startJob)
		must(t, err)
		_, gone := os.Stat(m.path(copies + "new"))
		if m.read(copies+"older/db") != "data" || (gone != nil) != (ready == "True") {
			t.Errorf("with Ready=%s: %v\n%s", ready, gone, out)
		}
	}
}
