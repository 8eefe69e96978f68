package apply

import (
	"context"
	"strings"
	"testing"
	"time"

	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// waitsAsEvents puts the run's waits for reconnects among the cluster's events.
type waitsAsEvents struct{ *fakeCluster }

func (c waitsAsEvents) Write(line []byte) (int, error) {
	if text := strings.TrimSpace(string(line)); strings.Contains(text, "reconnect") {
		c.Lock()
		defer c.Unlock()
		c.Note(text)
	}
	return len(line), nil
}

func TestPodsEndOnlyAfterNodesHaveReconnected(t *testing.T) {
	const waits = "waiting 34 s .* on cp2 has just started\n"
	for name, tc := range map[string]struct{ ages, spec, events string }{
		"drain":             {"900\n26\n30\n", newer, waits + "evict web"},
		"old control plane": {"900\n60\n", newer, "!waiting"},
		"no answer":         {"?", newer, "waiting 60 s .*cp2 may have restarted.*\nevict web"},
		"taint that evicts": {"26", "worker: {taints: [{key: a, effect: NoExecute}]}", waits},
		"other taint":       {"26", "worker: {taints: [{key: a, effect: NoSchedule}]}", "!waiting"},
		"add-on":            {"26", "manifests: [./addon.yaml]", waits + "cp1 .*addons"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			c.AddPod("web", "w1", "ReplicaSet")
			c.Machines["cp2"].Answers["ages"] = tc.ages
			says(t, c.to(Config{Common: session.Config{Progress: waitsAsEvents{c}}}, tc.spec), succeeds)
			says(t, c.Events, tc.events)
		})
	}
}

func TestRemoveWaitsForReconnects(t *testing.T) {
	nodes := fake.NodesNamed("cp1 cp2 cp3 w1 w2")
	c := start(t, nodes)
	c.AddPod("web", "w1", "ReplicaSet")
	c.Machines["cp2"].Answers["ages"] = "10"
	config := Config{Common: session.Config{Progress: waitsAsEvents{c}}, Spec: specWith(t, nodes)}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c.On("waiting", cancel)
	says(t, c.remove(ctx, config, remove.Request{Node: "w1"}), "context canceled")
	says(t, c.Events, "!evict", "w1 cordoned false")

	var waited time.Duration
	c.On("waiting 50 s", func() {
		begin := time.Now()
		c.On("evict web", func() { waited = time.Since(begin) })
	})
	says(t, c.remove(t.Context(), config, remove.Request{Node: "w1"}), succeeds)
	if waited < 50*fake.Second {
		t.Errorf("the pod was evicted after %s:\n%s", waited, c.Events)
	}

	says(t, c.remove(t.Context(), config, remove.Request{Node: "cp3"}), succeeds)
	says(t, c.Events, "reopen cp3\nwaiting 60 s .*cp3 has left\n$")
}

// The VIP has left such a machine before Kubernetes notices that it is off.
func TestRemoveOfADeadControlPlaneDoesNotWaitForReconnects(t *testing.T) {
	nodes := fake.NodesNamed("cp1 cp2 cp3 w1")
	c := start(t, nodes)
	c.Machines["cp3"].SwitchOff()
	config := Config{Common: session.Config{Progress: waitsAsEvents{c}}, Spec: specWith(t, nodes)}
	says(t, c.remove(t.Context(), config, remove.Request{Node: "cp3", Off: true}), succeeds)
	says(t, c.Events, "reopen cp3", "!waiting")
}
