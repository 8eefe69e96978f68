//go:build consumers

package templates

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// everyStep gives the steps work, plays the programs that need a cluster, and keeps a cut after each step.
const everyStep = `WAIT=20 POLL=0 manager=apt node=node1 version=new new_kubelet=true upgrade=(node) etcd_image=etcd:3.5.33-0
new_users=(new) groups_joined=(new:adm) units_off=(old.service) units_on=(new.service) flags_added=(--new) cni_files=(/etc/changed)
cri_dockerd=containerd.service old_runtime=(not-installed) BOOT_LOADER=true
reinstall() { echo new >/opt/bin/crio; }
firewall-cmd() { :; }
in_container() { true; }
rendezvous() { :; }
curl() { :; }
systemctl() {
  case $* in
  daemon-reload | unmask* | *MainPID*) ;;
  *KillMode*) echo KillMode=process ;;
  is-active\ [!-]*) if command systemctl "$@"; then echo active; else echo inactive; fi ;;
  *) command systemctl "$@" ;;
  esac
}
if [[ -e /run/cuts ]]; then
  eval "real_$(declare -f forward)"
  forward() { real_forward "$1"; keep_cut "after_$1"; }
fi
`

const jobKubectl = `#!/bin/bash
case $* in
*' annotate '*) echo "${!#}" >/standin/cluster/annotation ;;
*annotations*) cat /standin/cluster/annotation ;;
*renewTime*) echo "$EPOCHREALTIME" ;;
*.image*) echo "$(cut -d' ' -f2 /` + etcdPod + `) True" ;;
*) echo True ;;
esac`

// newKubeadm moves the runtime's socket from the Node into a file, as 1.34 does.
const newKubeadm = `#!/bin/bash
case $1 in
version) echo new ;;
init) echo new | tee /` + jobFolder + `pki/apiserver.{key,crt} ;;
upgrade)
  [[ -s /standin/cluster/annotation || -e /var/lib/kubelet/instance-config.yaml ]] || exit
  : >/standin/cluster/annotation
  echo new | tee /` + apiPod + ` /etc/kubernetes/admin.conf /var/lib/kubelet/{instance-,}config.yaml
esac`

// changingSteps are all but those of gen remove, after which nothing runs, and the one that is never undone.
var changingSteps = slices.DeleteFunc(slices.Clone(ApplySteps), func(s JobStep) bool {
	return s.Name == "retire" || s.Name == "leave" || s.Name == "wipe" || s.Name == "node-name"
})

func everyStepMachine(t *testing.T) *machine {
	var steps []string
	for _, s := range changingSteps {
		steps = append(steps, s.Phase+"_"+s.Name)
	}
	m := jobMachine(t, "", everyStep+"steps=("+strings.Join(steps, " ")+")")
	const conf = baseConf + "ROLE=control-plane BIN_DIR=/opt/bin SYSCTL_FILE=/dev/null"
	const staged = "var/lib/muster/apply/staged/opt/bin/"
	for name, text := range map[string]string{
		"etc/muster/node.conf": conf, jobFolder + "node.conf": conf, jobFolder + "confirmed": "", "etc/kubernetes/admin.conf": "old",
		"etc/kubernetes/pki/apiserver.key": "old", "etc/kubernetes/pki/apiserver.crt": "old", "var/lib/kubelet/config.yaml": "old",
		"var/lib/kubelet/kubeadm-flags.env": `KUBELET_KUBEADM_ARGS="--old"`, "opt/bin/kubelet": "old", "opt/bin/crictl": "#!/bin/sh",
		staged + "kubelet": "#!/bin/sh\necho Kubernetes new", staged + "kubeadm": newKubeadm, "opt/bin/crio": "old",
		"etc/muster/firewall.nft": "old",
	} {
		m.write(name, text, 0o755)
	}
	for _, name := range strings.Fields("old new kubelet containerd firewalld keepalived muster-rendezvous muster-firewall") {
		m.unit(name+".service", "/etc/changed")
		if name != "new" {
			m.link(name + ".service")
		}
	}
	m.outside("bin/kubectl", jobKubectl)
	m.outside("cluster/annotation", "socket")
	return m
}

// ofKubernetes returns the files that an undo has to restore besides those of outcome.
func ofKubernetes(tree map[string]string) map[string]string {
	maps.DeleteFunc(tree, func(path, _ string) bool {
		return !below(path, []string{"/etc/kubernetes/", "/etc/systemd/system/", "/var/lib/kubelet/", "/opt/bin/kubelet", "/opt/bin/crio"})
	})
	return tree
}

// After each cut the machine undoes the job alone, and then the same job succeeds. `make test-long` boots all cuts, from
// a disk that loses what was not synced.
func TestJobIsCutAfterEachStep(t *testing.T) {
	t.Parallel()
	const (
		services = "mkdir -p /run/active; systemctl start muster-firewall.service; systemctl start muster-rendezvous.service\n"
		sendJob  = "cp -a /standin/job /" + jobFolder + "; echo running start >/var/lib/muster/apply/state\n"
	)
	m := everyStepMachine(t)
	before := ofKubernetes(m.tree())
	all := os.Getenv(everyCut) != ""
	if all {
		m.ownDisk()
	}
	out, err := m.runAndCut("cp -a /" + jobFolder + " /standin/job; touch /run/cuts\n" + services + startJob)
	cuts := m.cuts(false)
	if err != nil || len(cuts) != len(changingSteps) {
		t.Fatalf("%v, and %d cuts:\n%s", err, len(cuts), out)
	}
	for i, c := range cuts {
		step := changingSteps[i].Name
		if !all && step != "files" && step != "kubelet" {
			continue
		}
		m.goOnAfter(c)
		must(t, os.RemoveAll(m.base+"/"+ownDisk))
		must(t, os.MkdirAll(m.base+"/work", 0o755))
		state := m.outcome(services + bootJob)
		firewall, annotation := m.readRun("active/muster-firewall.service"), m.readOutside("cluster/annotation")
		diff := cmp.Diff(before, ofKubernetes(m.tree()))
		if state != "undone "+step || firewall != "old" || annotation == "" || diff != "" {
			t.Errorf("after %s the state is %q, the firewall %q, and the annotation %q\n%s", step, state, firewall, annotation, diff)
		}
		m.outside("cluster/annotation", "") // as after an undo that has not reached the API
		if state := m.outcome(sendJob + services + startJob); state != "done" {
			t.Errorf("after %s the next job ends with %q:\n%s", step, state, m.read("var/lib/muster/apply/log"))
		}
	}
}

func TestJobIsUndoneIfAFileCannotBeReplaced(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "", "")
	state := m.outcome("mount --bind /etc/changed /etc/changed\n" + startJob)
	if state != "undone files" || m.exists("etc/.changed.muster-new") {
		t.Errorf("the state is %q, or the new file is left", state)
	}
}
