package apply

import (
	"strings"
	"testing"

	"muster/test/support/fake"
)

// startOn starts a workload and its Service while only these nodes take pods.
func (c *fakeCluster) startOn(w fake.Workload, nodes string) {
	for name, m := range c.Machines {
		m.Node.Spec.Unschedulable = !strings.Contains(nodes, name)
	}
	c.Start(w)
	c.AddService(w.Name, "workload", w.Name)
	for _, m := range c.Machines {
		m.Node.Spec.Unschedulable = false
	}
}

func TestBatchLeavesAGroupOneOfItsMachines(t *testing.T) {
	c := start(t, fake.WithWorkers(5))
	c.startOn(fake.Workload{Name: "wiki", Replicas: 2, PodSpec: withHostPath("/srv/wiki", false)}, "w002 w003")
	says(t, c.rebootWorkers(Config{MaxUnavailable: limitOf(t, "2")}), "!Service default/wiki", succeeds)
	says(t, c.Events, "(?s)w002 cordoned false.*w003 cordoned true", "(?s)w004 cordoned true.*w003 cordoned false")
}

func TestKubeletRestartKeepsAPodOfEachGroupReady(t *testing.T) {
	t.Parallel()
	const setting = "kubernetes: {kubelet: {config: {imageGCHighThresholdPercent: 90}}}"
	for _, limit := range []string{"1", "3"} {
		c := newFake(t, specWith(t, fake.WithWorkers(3)))
		c.startOn(fake.Workload{Name: "spread", Replicas: 2, HasProbe: true}, "w002 w003")
		c.startOn(fake.Workload{Name: "crowded", Replicas: 2, HasProbe: true}, "w001")
		c.startOn(fake.Workload{Name: "unprobed", Replicas: 1}, "w001")
		restarts := 0
		c.OnEvent = func(line string) {
			if words := strings.Fields(line); strings.Contains(line, " kubelet-config ") {
				restarts++
				c.ResetProbes(words[0], 20)
			}
		}
		config := Config{Spec: specWith(t, fake.WithWorkers(3), setting), MaxUnavailable: limitOf(t, limit)}
		config.Common.Strict = true
		says(t, c.inVirtualTime(config, Run), "one probe period.*: ReplicaSet default/crowded, Service default/crowded\n",
			"!default/(spread|unprobed)", succeeds)
		if restarts != 4 {
			t.Errorf("%d kubelets have restarted:\n%s", restarts, c.Events)
		}
	}
}
