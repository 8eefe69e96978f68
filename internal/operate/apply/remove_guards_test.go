package apply

import (
	"context"
	"errors"
	"testing"

	"muster/internal/decode"
	"muster/internal/operate/remove"
	"muster/internal/plan"
	"muster/test/support/fake"
)

func TestLearnerHasNoVoteInARemoval(t *testing.T) {
	all := fake.NodesNamed("cp1 cp2 cp3 cp4")
	c := start(t, all)
	c.Members[3]["isLearner"] = true
	c.Machines["cp3"].Answers["etcd"] = ""
	says(t, c.removes(remove.Request{Node: "cp2"}, all), "refused: without it etcd would lose its quorum")
}

func TestLocalVolumeOfAMachineThatIsOffNeedsConsent(t *testing.T) {
	c := start(t)
	c.AddLocalVolume("w1")
	c.Machines["w1"].SwitchOff()
	says(t, c.removes(remove.Request{Node: "w1", Off: true}), "refused: .*db/data")
}

func TestQuorumOfFiveControlPlanes(t *testing.T) {
	all := fake.NodesNamed("cp1 cp2 cp3 cp4 cp5")
	c := start(t, all)
	planned := func() string {
		return c.remove(t.Context(), Config{Common: dryRun, Spec: specWith(t, all)}, remove.Request{Node: "cp1"})
	}
	c.Machines["cp5"].SwitchOff()
	says(t, planned(), succeeds)
	c.Machines["cp4"].Answers["api"] = ""
	says(t, planned(), "refused: .*etcd would lose its quorum")
	c.AnswerAll("api", "")
	says(t, planned(), "refused: no other control plane is healthy")
}

func TestRemovalStopsAtEachAccident(t *testing.T) {
	t.Parallel()
	all := fake.NodesNamed("cp1 cp2 cp3")
	for want, test := range map[string]struct {
		at        string
		happen    func(*fakeCluster)
		lastEvent string
	}{
		"the disk is full":          {"backup", func(c *fakeCluster) { c.BackupError = errors.New("the disk is full") }, "backup"},
		"the store would lose":      {"cordoned", func(c *fakeCluster) { c.Machines["cp2"].StoreIsDown = true }, "cordoned false"},
		"the step retire failed":    {"backup", func(c *fakeCluster) { c.Machines["cp3"].FailsAt = "retire" }, "retire.*"},
		"cp2 is not healthy since":  {"reopen", func(c *fakeCluster) { c.Machines["cp2"].Answers["etcd"] = "" }, "reopen cp3"},
		"etcd still has the member": {"reopen", func(c *fakeCluster) { c.Members = append(c.Members, object{"name": "cp3"}) }, "cp3"},
	} {
		t.Run(want, func(t *testing.T) {
			c := start(t, all)
			c.On(test.at, func() { test.happen(c) })
			says(t, c.removes(remove.Request{Node: "cp3"}, all), want)
			says(t, c.Events, test.lastEvent+"\n$")
		})
	}
}

func TestRemovalSparesTheSuccessor(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.SwitchOff()
	c.AddPod("db", "w1", "StatefulSet")
	c.On("reopen", func() {
		c.Machines["w1"] = w1
		w1.Node.Metadata.UID = "next"
		c.PatchPod("db", object{"metadata": object{"uid": "next"}})
	})
	says(t, c.removes(remove.Request{Node: "w1", Off: true}), succeeds)
	says(t, c.Events, "!delete|kill")
}

func TestMachineThatGenCannotStopIsNotRemoved(t *testing.T) {
	c := start(t)
	delete(c.Machines["w1"].Files, plan.ConfFile)
	says(t, c.removes(remove.Request{Node: "w1"}), "refused: gen cannot stop it")
}

func TestRemovalOutlastsAnElection(t *testing.T) {
	c := start(t)
	asked := remove.Request{Node: "w1", Rendezvous: &electing{Rendezvous: fakeRendezvous{c.Cluster, "w1"}}}
	says(t, c.remove(t.Context(), Config{Common: patient, Spec: specWith(t)}, asked), succeeds)
}

// electing is a rendezvous that is busy once.
type electing struct {
	remove.Rendezvous
	elected bool
}

func (e *electing) Reopen(ctx context.Context) error {
	if !e.elected {
		e.elected = true
		return remove.ErrBusy
	}
	return e.Rendezvous.Reopen(ctx)
}

func TestOnlyDataThatNoOtherMachineHasStopsARemoval(t *testing.T) {
	c := start(t)
	const place = "/api/v1/persistentvolumes/a"
	with := func(patch object) string {
		c.AddLocalVolume("w1")
		c.Objects[place] = decode.Patch(c.Objects[place], patch)
		return c.remove(t.Context(), Config{Common: dryRun, Spec: specWith(t)}, remove.Request{Node: "w1"})
	}
	says(t, with(object{"spec": object{"local": nil, "hostPath": object{}}}), "refused: .*db/data")
	says(t, with(object{"metadata": object{"name": "a"}, "status": object{"phase": "Released"}}), "refused: .*the Released volume a")
	says(t, with(object{"status": object{"phase": "Available"}}), succeeds)
	c.AddLocalVolume("cp1")
	says(t, with(object{}), "refused: .*db/data")
	c.Objects["/api/v1/namespaces/db/pods/db"] = object{"metadata": object{"namespace": "db"},
		"spec": object{"nodeName": "cp1", "volumes": []object{{"persistentVolumeClaim": object{"claimName": "data"}}}}}
	says(t, with(object{}), succeeds)
}

func TestControlPlaneStaysUntilKubeProxyKnowsTheOthers(t *testing.T) {
	c := start(t, fake.NodesNamed("cp1 cp2 w1"))
	more := fake.NodesNamed("cp1 cp2 cp3 w1")
	c.stopAt("w1 .*files", more)
	says(t, c.removes(remove.Request{Node: "cp1"}, more), "refused: kube-proxy on .* has not got the addresses")
}

func TestDryRunLeavesTheJobOfAnotherRemoval(t *testing.T) {
	c := start(t)
	c.Machines["w1"].State = "running leave"
	says(t, c.remove(t.Context(), Config{Common: dryRun, Spec: specWith(t)}, remove.Request{Node: "w1"})+c.Events, succeeds+"$")
}

func TestRemovalNeedsTheLeaseToItsEnd(t *testing.T) {
	c := start(t)
	c.On("retire", c.loseLease)
	says(t, c.remove(t.Context(), Config{Common: unrenewed, Spec: specWith(t)}, remove.Request{Node: "w1"}), "lost the Lease")
	says(t, c.Events, "w1 stays\n$")
}

func TestMachineThatCannotComeBackStaysCordoned(t *testing.T) {
	c := start(t)
	c.StoreError = errors.New("the store refuses")
	c.On("w1 stays", func() { c.Machines["w1"].State = "failed leave" })
	says(t, c.removes(remove.Request{Node: "w1"})+c.Events, "is not healthy", "!cordoned false")
}
