package apply

import (
	"fmt"
	"testing"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

func TestWorkerThatDiesAfterItsVisitStopsThisRunAndTheNext(t *testing.T) {
	all := fake.WithWorkers(3)
	c := start(t, all)
	c.AnswerAll("updates", kernelUpdate)
	c.On("w001 cordoned false", c.Machines["w001"].SwitchOff)
	config := Config{Patch: true, Reboot: true}
	says(t, c.to(config, all), isWorse, "w001: its Node became NotReady")
	says(t, c.Events, "!w002 (cordoned|.*updates)")
	says(t, c.to(config, all), "w001 +refused: an earlier run has stopped at this machine")
	says(t, c.Events, "^$")

	says(t, c.to(config, all, onlyAlice), "not applied: all but these changes of users", succeeds)
	says(t, fmt.Sprint(c.withBobsKey())+c.Events, `^\[w001]`, "!updates")
	c.Machines["w001"].SwitchOn()
	says(t, c.to(config, all, onlyAlice), "not applied: all but these changes of users", succeeds)
	says(t, fmt.Sprint(c.withBobsKey()), `^\[]`)
	says(t, c.to(config, all, onlyAlice), succeeds)
	c.agrees(all, onlyAlice)
}

func TestFinishedMachineIsCheckedInEachWay(t *testing.T) {
	t.Parallel()
	all := fake.WithWorkers(3)
	for want, fail := range map[string]func(*fakeCluster, *fake.Machine){
		"it stopped answering":                     func(_ *fakeCluster, m *fake.Machine) { m.Hangs = true }, // its Node is still Ready
		"it starts no pods":                        func(_ *fakeCluster, m *fake.Machine) { m.Answers["problem"] = "it starts no pods" },
		"DaemonSet default/web is no longer Ready": func(c *fakeCluster, _ *fake.Machine) { c.failAgent(1) },
	} {
		t.Run(want, func(t *testing.T) {
			c := start(t, all)
			c.addAgent("w001")
			c.AnswerAll("updates", kernelUpdate)
			c.On("w002 cordoned true", func() { fail(c, c.Machines["w001"]) })
			says(t, c.to(Config{Patch: true, Reboot: true}, all), isWorse, "w001: .*"+want, "later runs stop at w001")
			says(t, c.Events, "!w002 .*updates", "w002 cordoned false")
		})
	}
}

const agents = kubeapi.DaemonSetsPath + "/web"

func (c *fakeCluster) addAgent(node string) {
	c.AddPod("agent", node, "DaemonSet")
	c.Objects[agents] = object{"metadata": object{"namespace": "default", "name": "web", "generation": 1}}
}

func (c *fakeCluster) failAgent(generation int) {
	c.PatchPod("agent", object{"status": nil})
	c.Objects[agents] = decode.Patch(c.Objects[agents], object{"metadata": object{"generation": generation},
		"status": object{"desiredNumberScheduled": 1}})
}

func TestOtherPeoplesDaemonSetsStopNoRun(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"w1 reboot", "w1 cordoned false"} {
		for _, happen := range []func(*fakeCluster){
			func(c *fakeCluster) { c.failAgent(2) },
			func(c *fakeCluster) {
				delete(c.Objects, agents)
				delete(c.Objects, fake.DefaultPods+"agent")
			},
		} {
			c := newFake(t, specWith(t))
			c.addAgent("w1")
			c.Machines["w1"].Answers["reboot"] = dueKernel
			c.On(event, func() { happen(c) })
			says(t, c.to(rebootsW1), succeeds)
		}
	}
}

func TestPoolMachineMayLeaveAfterItsChangeOnlyWithAMark(t *testing.T) {
	t.Parallel()
	tainted := func(c *fakeCluster) {
		c.Machines["p1"].Node.Spec.Taints = []kubeapi.Taint{{Key: "karpenter.sh/disrupted", Effect: "NoSchedule"}}
		c.Machines["p1"].SwitchOff()
	}
	for name, test := range map[string]struct {
		event string
		leave func(*fakeCluster)
		want  string
	}{
		"in its reboot":   {"p1 reboot", func(c *fakeCluster) { delete(c.Machines, "p1") }, isWorse},
		"afterwards":      {"p1 cordoned false", func(c *fakeCluster) { delete(c.Machines, "p1") }, isWorse},
		"before its turn": {"backup", func(c *fakeCluster) { delete(c.Machines, "p1") }, succeeds},
		"with an event":   {"p1 reboot", func(c *fakeCluster) { c.ScaleIn("p1") }, succeeds},
		"with a taint":    {"p1 reboot", tainted, succeeds},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, sweptPools)
			c.AnswerAll("updates", kernelUpdate)
			c.On("^"+test.event, func() { test.leave(c) })
			for range 2 {
				says(t, c.to(Config{Patch: true, Reboot: true}, sweptPools), test.want)
				delete(c.Machines, "p1")
			}
			if test.want == isWorse {
				says(t, c.Events, "!updates")
			}
		})
	}
}
