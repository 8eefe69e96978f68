//go:build consumers

package templates

import (
	"os"
	"strings"
	"testing"
)

const kubeletFlags = "var/lib/kubelet/kubeadm-flags.env"

// flagsAtStart returns the kubelet's flags after two starts, if kubeadm has written these.
func (m *machine) flagsAtStart(flags string) string {
	m.t.Helper()
	m.write(kubeletFlags, `KUBELET_KUBEADM_ARGS="`+flags+"\"\n", 0o644)
	out, err := m.run(nil, "/bin/bash", "-ec", `sed -n 's/^ExecStartPre=-//p' $0 $0 | sh -e; . /$1; echo -n $KUBELET_KUBEADM_ARGS`,
		NodeNameDropIn, kubeletFlags)
	must(m.t, err)
	return out
}

func TestControlPlaneKeepsItsName(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"bootstrap/control-plane"}, initConf+"NODE_NAME=cp.example.com\n")
	controlPlane(m)
	m.mustRun("bootstrap")
	const flag = "--hostname-override=cp.example.com"
	for written, want := range map[string]string{"": flag, "--v=2": flag + " --v=2", "--v=2 " + flag: "--v=2 " + flag} {
		if got := m.flagsAtStart(written); got != want {
			t.Errorf("the flags %q become %q", written, got)
		}
	}
}

// The first hostname has not got as far as the kubelet. The second one changes between the enrolment and kubeadm join.
func TestMachineOfAPoolKeepsItsName(t *testing.T) {
	t.Parallel()
	m := newMachine(t, []string{"bootstrap/worker"}, "")
	workerMachine(m)
	const renaming = `kubeadm() { hostname third; command kubeadm "$@"; }`
	m.write("etc/muster/node.conf", strings.Replace(baseConf, "NODE_NAME=node1 ", "", 1)+renaming, 0o600)
	m.write(NodeNameDropIn, "--hostname-override=first\n", 0o644)
	if out, err := m.run(nil, "/bin/bash", "-ec", "hostname Node1; bash $0 bootstrap", runner); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got := m.flagsAtStart(""); got != "--hostname-override=node1" || m.outsideIfThere("cluster/nodes/node1") == "" {
		t.Errorf("the machine has joined under another name, or its flags are %q", got)
	}
	must(t, os.Remove(m.path("etc/issue.d/muster.issue")))
	_, err := m.run(nil, "/bin/bash", "-ec", "hostname fourth; bash $0 verify", runner)
	must(t, err)
	if !strings.HasPrefix(m.issue(), "muster: node1: ") {
		t.Errorf("after a reboot the machine calls itself %q", m.issue())
	}
}

func TestJobPinsTheNameForGood(t *testing.T) {
	t.Parallel()
	m := jobMachine(t, "apply_node-name apply_confirm", "node=burst-1")
	m.write(kubeletFlags, `KUBELET_KUBEADM_ARGS="--v=2"`, 0o644)
	const want = "--hostname-override=burst-1 --v=2"
	state := m.outcome(startJob)
	if state != "undone confirm" || !strings.Contains(m.read(kubeletFlags), want) || m.flagsAtStart("--v=2") != want {
		t.Errorf("the state is %q, and the flags are %s", state, m.read(kubeletFlags))
	}
}
