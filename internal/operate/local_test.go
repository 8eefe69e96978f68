package operate

import (
	"testing"
	"time"

	"muster/internal/operate/status"
	"muster/internal/rendezvous"
	"muster/internal/spec"
)

type machinesSince struct {
	LocalVMs
	start time.Time
}

func (m machinesSince) Started(string) time.Time { return m.start }
func (machinesSince) Paused(string) error        { return nil }

func TestStepsOfAnEarlierBootAreNotShown(t *testing.T) {
	start := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	before, after := start.Add(-time.Hour), start.Add(time.Minute)
	c := &Cluster{Cluster: &spec.Cluster{}, options: Options{Local: machinesSince{start: start}}}
	c.Spec.Nodes.Items = []spec.Node{{Name: spec.Value[string]{V: "n1"}}}
	for want, n := range map[string]rendezvous.Node{
		"restarted":   {Step: "joined", Since: before, Closed: true},
		"joined":      {Step: "joined", Since: after, Closed: true},
		"add-ons":     {Step: "add-ons", Since: before, Closed: true, Error: "no such chart"},
		"has a token": {Step: "has a token", Since: before},
	} {
		n.Name = "n1"
		view := status.ClusterView{StatusReport: rendezvous.StatusReport{Nodes: []rendezvous.Node{n}}}
		c.addLocalVMState(&view, nil)
		if view.Nodes[0].Step != want {
			t.Errorf("%+v is shown as %q, want %q", n, view.Nodes[0].Step, want)
		}
	}
}
