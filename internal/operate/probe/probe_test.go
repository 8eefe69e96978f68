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
		{func(c *fake.Cluster) { c.Machines["w1"].Answers["peer"] = "lost" }, `^\[w1: a new pod reaches no pod[^:]*$`},
		{func(c *fake.Cluster) { c.Machines["w2"].Answers["dns"] = "lost" }, `^\[w2: a new pod resolves no name[^:]*$`},
		{func(c *fake.Cluster) { c.InPodNetwork = map[string]any{"phase": "Failed", "message": "no"} }, "does not start on w2: no"},
		{func(c *fake.Cluster) { c.InPodNetwork = map[string]any{"reason": "OutOfpods"} }, "w2: no pod was tried"},
	} {
		cluster := fake.New(t, spec)
		c.cause(cluster)
		config := session.Config{User: session.NewUser(), Login: cluster.Login, Timeout: time.Second, Pause: fake.Second,
			Progress: io.Discard}
		cluster.Begin(fake.Run{User: config.User})
		found, err := Run(t.Context(), config, spec.Cluster)
		cluster.End()
		fake.Must(t, err)
		fake.Says(t, fmt.Sprint(found), c.want)
	}
}

func TestNeighboursOfAnIsolatedNodeAreNotNamed(t *testing.T) {
	far := &member{Node: &session.Node{Name: "far"}}
	near := &member{Node: &session.Node{Name: "near"}, missed: []*member{far}}
	fake.Says(t, fmt.Sprint(findings([]*member{near})), "near: a new pod does not reach a pod on far")
	far.isolated = true
	fake.Says(t, fmt.Sprint(findings([]*member{near, far})), "far: ", "!near")
}
