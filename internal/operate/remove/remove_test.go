package remove

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

const pool = "pools: [{name: burst, role: worker, maxNodes: 2}]"

func TestPlanListsOnlyWhatHappens(t *testing.T) {
	t.Parallel()
	const backup, twoStay, stops = "(?m)^.* backup$", "two control planes stay", "Kubernetes stops on it"
	for name, test := range map[string]struct {
		nodes, inSpec string
		asked         Request
		want          []string
	}{
		"worker":         {"cp1 cp2 w1", "cp1 cp2", Request{Node: "w1"}, []string{"w1 +drain", stops, "!" + backup, "!" + twoStay}},
		"off":            {"cp1 w1", "cp1", Request{Node: "w1", Off: true}, []string{"!drain|no controller|waiting until|" + stops}},
		"replaced plane": {"cp1 cp2 cp3", "cp1 cp2 cp3", Request{Node: "cp3"}, []string{backup, "it leaves etcd", "!" + twoStay}},
		"three stay":     {"cp1 cp2 cp3 cp4", "cp1 cp2 cp3", Request{Node: "cp4", IsControlPlane: true}, []string{backup, "!" + twoStay}},
		"no Node":        {"cp1", "cp1", Request{Node: "w1", HasRecord: true}, []string{"it has no Node", "!drain"}},
		"no Node, off":   {"cp1", "cp1", Request{Node: "w1", HasRecord: true, Off: true}, []string{"!it has no Node|waiting until"}},
		"plane, no Node": {"cp1", "cp1", Request{Node: "cp2", HasRecord: true, IsControlPlane: true}, []string{"it leaves etcd"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, fake.NodesNamed(test.nodes))
			c.spec = fake.SpecWith(t, fake.NodesNamed(test.inSpec))
			c.dryRun = true
			if m := c.Machines[test.asked.Node]; m != nil && test.asked.Off {
				m.SwitchOff()
			}
			says(t, c.remove(test.asked), append(test.want, succeeds)...)
		})
	}
}

func TestNamesThatAreNoNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, fake.NodesNamed("cp1"))
	c.spec = fake.SpecWith(t, fake.NodesNamed("cp1 w1"), pool)
	says(t, c.remove(Request{Node: "w1"}), "w1 has never joined")
	says(t, c.remove(Request{Node: "burst"}), "burst is a pool")
}

func TestOldKubernetesIsRefused(t *testing.T) {
	t.Parallel()
	_, _, err := Run(t.Context(), Config{Spec: fake.SpecWith(t, "kubernetes: {version: v1.30.14}")}, Request{Node: "w1"})
	says(t, fmt.Sprint(err), "needs Kubernetes 1.31")
}

func TestOnlyAPoolsNameStaysFree(t *testing.T) {
	t.Parallel()
	c := newCluster(t, fake.NodesNamed("cp1 w1"))
	c.spec = fake.SpecWith(t, fake.NodesNamed("cp1"), pool)
	c.dryRun = true
	says(t, c.remove(Request{Node: "w1", PoolUnknown: true}), "its boot config is revoked")
	says(t, c.remove(Request{Node: "w2", HasRecord: true}), "its boot config is revoked")
}

func TestJobStopsOnlyTheMachinesOwnServices(t *testing.T) {
	t.Parallel()
	c := newCluster(t, fake.NodesNamed("cp1 cp2"))
	c.spec = fake.SpecWith(t, fake.NodesNamed("cp1 cp2 cp3"))
	c.noBackup = true
	cp2 := c.Machines["cp2"]
	says(t, c.remove(Request{Node: "cp2"}), "!backup|earlier run|volumes", succeeds)
	says(t, cp2.Job.Text("retired_units"), "muster-rendezvous", "!keepalived")
	says(t, cp2.Job.Text("servers"), `^10\.0\.0\.11:6443$`)

	c = newCluster(t, "kubernetes: {virtualIP: 10.0.0.100}")
	w1 := c.Machines["w1"]
	c.AddPod("agent", "w1", "DaemonSet")
	says(t, c.remove(Request{Node: "w1"})+c.Events, "!kill|restart", succeeds)
	says(t, w1.Job.Text("retired_units"), `^kubelet\.service$`)
}

func TestRemovalWithoutANodeSparesTheSuccessor(t *testing.T) {
	t.Parallel()
	c := newCluster(t, fake.NodesNamed("cp1 w1"))
	successor := c.Machines["w1"]
	delete(c.Machines, "w1")
	c.AddPod("db", "w1", "StatefulSet")
	c.On("reopen", func() { c.Machines["w1"] = successor })
	says(t, c.remove(Request{Node: "w1", Off: true, HasRecord: true}), succeeds)
	says(t, c.Events, "^confirm\nreopen w1\n$")
}

func TestNodeWithOtherTaintsIsTakenOutOfService(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.addDatabase()
	w1 := c.Machines["w1"]
	w1.SwitchOff()
	w1.Node.Spec.Taints = []kubeapi.Taint{{Key: "node.kubernetes.io/unreachable", Effect: "NoExecute"}}
	c.On("kill", func() { delete(c.Objects, attachment) })
	c.failure = failure{request: getNode, after: "confirm", skip: 1} // the first attempt to read the taints
	says(t, c.remove(Request{Node: "w1", Off: true}), "!still attached|its pods stay", succeeds)
	says(t, fmt.Sprint(w1.Node.Spec.Taints), "unreachable.*out-of-service")
}

func TestNodeThatIsDeletedAfterThePlanNeedsNoTaint(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.addDatabase()
	c.Machines["w1"].SwitchOff()
	c.On("confirm", func() { delete(c.Machines, "w1") })
	says(t, c.remove(Request{Node: "w1", Off: true}), succeeds)
}

func TestEndpointsThatDoNotDependOnTheControlPlane(t *testing.T) {
	t.Parallel()
	const endpoint = "api.example.com:6443"
	for other, want := range map[string]string{endpoint: succeeds, `""`: succeeds, "10.0.0.1": "refused: all machines reach the API"} {
		c := newCluster(t, `kubernetes: {controlPlaneEndpoint: "`+endpoint+`"}`)
		c.SetKubeadmConfig(strings.Replace(c.KubeadmConfig(), endpoint, other, 1))
		c.dryRun = true
		c.AnswerAll("addresses", "10.0.0.9 STREAM\n")
		c.AnswerAll("endpoint", "ok")
		if other == `""` {
			c.AnswerAll("addresses", "10.0.0.1 STREAM\n")
		}
		says(t, other+": "+c.remove(Request{Node: "cp1"}), want)
	}

	c := newCluster(t)
	c.Machines["cp1"].Answers["addresses"] = "10.0.0.1 STREAM\n" // its own /etc/hosts no longer matters
	c.dryRun = true
	says(t, c.remove(Request{Node: "cp1"}), succeeds)
}

func TestRefusedRemovalMakesNoForecast(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.AddPod("bare", "w1", "")
	c.Machines["w1"].SwitchOff()
	says(t, c.remove(Request{Node: "w1"}), "refused: its kubelet is silent", "!-evict")
}
