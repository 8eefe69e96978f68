package probe

import (
	"fmt"
	"io"
	"testing"
	"time"

	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// The fake demands that neither a pod nor the Service stays.
func TestTrialNamesTheNode(t *testing.T) {
	spec := fake.SpecWith(t, fake.NodesNamed("cp1 w1 w2"))
	for _, c := range []struct {
		cause func(*fake.Cluster)
		want  string
	}{
		{func(*fake.Cluster) {}, `^\[\]$`},
		{func(c *fake.Cluster) { c.Machines["w1"].Answers["peer"] = "lost" }, `^\[w1: a new pod cannot reach pods[^:]*$`},
		{func(c *fake.Cluster) { c.Machines["w2"].Answers["dns"] = "lost" }, `^\[w2: a new pod cannot resolve names[^:]*$`},
		{func(c *fake.Cluster) { c.InPodNetwork = map[string]any{"phase": "Failed", "message": "no"} }, "does not start on w2: no"},
		{func(c *fake.Cluster) { c.InPodNetwork = map[string]any{"reason": "OutOfpods"} }, "w2: not tested"},
		{func(c *fake.Cluster) { c.Machines["w1"].Answers["large"] = "lost" }, `^\[w1: large packets .* are dropped[^:]*$`},
		{func(c *fake.Cluster) { c.Machines["w1"].Answers["firewall"] = "lost" }, `^\[w1: its firewall rules[^:]*$`},
		{func(c *fake.Cluster) { c.Machines["w1"].Answers["missing-mounts"] = "/srv/a\n" }, `^\[w1: /srv/a is not mounted`},
		{func(c *fake.Cluster) {
			c.AnswerAll("large", "lost")
			c.AnswerAll("small", "lost")
		}, "w2: large packets were not tested"},
	} {
		cluster := fake.New(t, spec)
		c.cause(cluster)
		config := session.Config{User: session.NewUserName(), Login: cluster.Login, Timeout: time.Second, PollInterval: fake.Second,
			Second:   fake.Second,
			Progress: io.Discard}
		cluster.Begin(fake.Run{User: config.User})
		found, err := Run(t.Context(), config, spec.Cluster)
		cluster.End()
		fake.Must(t, err)
		fake.Says(t, fmt.Sprint(found), c.want)
	}
}

func TestNeighboursOfAnIsolatedNodeAreNotNamed(t *testing.T) {
	for farPeers, want := range map[int]string{1: `^\[far: [^:]*$`, 2: "near: a new pod cannot reach a pod on far"} {
		far := &testNode{Node: &session.Node{Name: "far"}, peers: make([]*testNode, farPeers)}
		near := &testNode{Node: &session.Node{Name: "near"}, peers: make([]*testNode, 2),
			missed: map[string][]*testNode{CheckPodTraffic: {far}}}
		far.missed = map[string][]*testNode{CheckPodTraffic: {near}}
		fake.Says(t, fmt.Sprint(buildResult([]*testNode{near, far}).Findings), want)
	}
}
