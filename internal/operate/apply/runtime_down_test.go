package apply

import (
	"strings"
	"testing"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/internal/operate/session"
)

var (
	runtimeDown = kubeapi.Conditions{{Type: "Ready", Status: "False", Message: "container runtime is down"}}
	runtimeUp   = kubeapi.Condition{Type: "Ready", Status: "True"}
)

func TestMachineWithoutItsRuntimeGetsNoPod(t *testing.T) {
	const reason = "it is not Ready: container runtime is down; no pod can start there: see `gen logs w1`"
	c := start(t)
	c.Machines["w1"].Node.Status.Conditions = runtimeDown
	for _, names := range [][]string{nil, {"w1"}} {
		shown := c.to(Config{Names: names}, newSysctl)
		says(t, shown, "w1 +not applied: .*"+reason)
		if strings.Contains(shown, "gen apply w1") {
			t.Errorf("it suggests a command that cannot work:\n%s", shown)
		}
	}
	says(t, c.removes(remove.Request{Node: "w1"}), "refused: gen cannot stop it: "+reason+".*add -off")
}

// The kubelet reports a stopped runtime only after 30 seconds, when gen's pod may already be pending.
func TestRuntimeStopsBeforeThePodStarts(t *testing.T) {
	c := start(t)
	hasReadW1, polls := false, 0
	c.OnRequest = func(path string) {
		hasReadW1 = hasReadW1 || path == "/api/v1/nodes/w1"
		if !hasReadW1 || !strings.Contains(path, "/pods/"+session.PodNamePrefix) || c.Objects[path] == nil {
			return
		}
		c.Objects[path] = object{"status": object{"phase": "Pending"}}
		polls++
		if polls == 3 {
			c.Machines["w1"].Node.Status.Conditions = runtimeDown
		}
	}
	says(t, c.to(Config{Common: dryRun}, newSysctl), "w1 +not applied: .*container runtime is down")
	if polls > 4 { // the fourth request deletes the pod
		t.Errorf("gen has asked %d times for a pod that cannot start", polls)
	}
}

func TestJobMayRestartTheRuntime(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	c.On("w1 ", func() {
		w1.Node.Status.Conditions = kubeapi.Conditions{runtimeDown[0]}
		for path := range c.Objects {
			if strings.Contains(path, "/pods/"+session.PodNamePrefix) {
				delete(c.Objects, path)
			}
		}
		c.After(5, func() { w1.Node.Status.Conditions[0] = runtimeUp })
	})
	says(t, c.to(Config{}, newLogin), succeeds)
	c.agrees(newLogin)
}
