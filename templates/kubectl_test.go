//go:build consumers

package templates

import (
	"flag"
	"os"
	"os/exec"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	kubectlCalls   = "testdata/kubectl/calls.sh"
	kubectlAnswers = "testdata/kubectl/answers.txt"
)

var (
	kubernetesPrograms = flag.String("kubernetes", "", "a folder with etcd, kube-apiserver, kubeadm and kubectl: compare the "+
		"answers with a real API server's")
	updateAnswers = flag.Bool("update-answers", false, "write down what the API server of -kubernetes answers")
)

// givenCluster prepares the same cluster for the stand-in as testdata/kubectl/server.sh does for the real kubectl.
const givenCluster = `
given() {
  mkdir -p /run/active /etc/kubernetes/manifests /standin/cluster/{nodes,tokens}
  touch /run/active/kubelet.service /etc/kubernetes/manifests/kube-apiserver.yaml
  echo node1=True >/standin/cluster/nodes/node1
  echo node2=Unknown >/standin/cluster/nodes/node2
  echo "muster: made by kubeadm init" >/standin/cluster/tokens/bootstrap-token-first1
  echo "for node7" >/standin/cluster/tokens/bootstrap-token-other1
  echo "kube-system/kube-proxy 0 0" >/standin/cluster/daemonsets
  echo -n "2 " >/standin/cluster/coredns
}
given_coredns() { echo "$1" >/standin/cluster/dns-state; }
export ADMIN=/run/admin.conf
echo admin >$ADMIN
cd /run
`

// The stand-in of kubectl gives the recorded answers of a real API server. make test-long builds one, and compares its
// answers with the recorded ones.
func TestKubectlStandIn(t *testing.T) {
	t.Parallel()
	if *kubernetesPrograms != "" {
		cmd := exec.Command("testdata/kubectl/server.sh", *kubernetesPrograms, kubectlCalls)
		cmd.Stderr = os.Stderr
		answers, err := cmd.Output()
		must(t, err)
		if *updateAnswers {
			must(t, os.WriteFile(kubectlAnswers, answers, 0o644))
		}
		recorded, err := os.ReadFile(kubectlAnswers)
		must(t, err)
		if diff := cmp.Diff(string(recorded), string(answers)); diff != "" {
			t.Errorf("%s (-) and the API server (+):\n%s", kubectlAnswers, diff)
		}
	}
	calls, err := os.ReadFile(kubectlCalls)
	must(t, err)
	recorded, err := os.ReadFile(kubectlAnswers)
	must(t, err)
	m := newMachine(t, nil, "")
	out, err := m.run(nil, "/bin/bash", "-c", givenCluster+string(calls))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if diff := cmp.Diff(string(recorded), out); diff != "" {
		t.Errorf("the API server (-) and the stand-in (+):\n%s", diff)
	}
}
