package apply

import (
	"testing"

	"muster/internal/operate/kubeapi"
	"muster/test/support/fake"
)

func TestRebootThatCutsPodsOffStaysOnOneMachine(t *testing.T) {
	for question, test := range map[string]struct{ answer, first string }{
		"updates": {kernelUpdate, "w1"}, "reboot": {"the kernel\n", "cp1"},
	} {
		t.Run(question, func(t *testing.T) {
			c := start(t)
			c.AnswerAll(question, test.answer)
			config := Config{Patch: question == "updates", Reboot: true}
			c.On("reboot", func() { c.Machines[test.first].Answers["peer"] = "lost" })
			for range 2 {
				says(t, c.to(config), test.first+": .*no longer reaches a pod")
				says(t, c.Events, "!cordoned false", "!cp2 cordoned")
			}
			delete(c.Machines[test.first].Answers, "peer")
			says(t, c.to(config), succeeds)
			says(t, c.Events, test.first+" cordoned false", "cp2 reboot")
		})
	}
}

func TestUpdateThatCutsPodsOffStaysOnOneMachine(t *testing.T) {
	c := start(t)
	c.AnswerAll("updates", "update site-firewall 2\nlisted\n")
	w1 := c.Machines["w1"]
	c.On("w1 .*updates", func() {
		w1.State = fake.Unconfirmed
		w1.Answers["peer"] = "lost"
	})
	says(t, c.to(Config{Patch: true}), "w1: the step confirm failed", "no longer reaches a pod", "!has rolled back the change")
	says(t, c.Events, "!w1 cordoned false")
	says(t, c.to(Config{Patch: true}), "w1: .*no longer reaches a pod")
	says(t, c.Events, "!cp1 .*updates", "!w1 cordoned false")
	w1.FailsAt = "sysctl"
	says(t, c.to(Config{}, newSysctl), "has rolled back the change", "it is not uncordoned")
	says(t, c.Events, "!w1 cordoned false")
}

func TestNodesOutOfServiceSwitchNoDrainOff(t *testing.T) {
	workers := fake.WithWorkers(3)
	c := start(t, workers)
	c.AddPod("web", "w001", "ReplicaSet")
	c.Machines["w001"].Answers["reboot"] = "the kernel\n"
	c.Machines["w002"].Node.Spec.Unschedulable = true
	c.Machines["w003"].SwitchOff()
	c.Machines["w003"].Node.Spec.Taints = []kubeapi.Taint{{Key: "node.kubernetes.io/unreachable", Effect: "NoExecute"},
		{Key: "node.cilium.io/agent-not-ready", Effect: "NoSchedule"}}
	says(t, c.to(Config{Reboot: true}, workers), "w001 +refused: .*fix w002 and w003, or add -no-drain")
	says(t, c.Events, "^$")
	says(t, c.to(Config{Reboot: true, NoDrain: true}, workers), succeeds)
	says(t, c.Events, "^w001 reboot\n$")
}
