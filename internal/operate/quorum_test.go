package operate

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

func TestQuorumOfEarlierReleases(t *testing.T) {
	up := func(name string) sighting { return sighting{name: name, answers: true} }
	sees := func(ready ...string) sighting {
		s := up("cp0")
		s.ready = map[string]bool{}
		for _, name := range ready {
			s.ready[name] = true
		}
		return s
	}
	oneOff := []sighting{up("cp0"), up("cp1"), {name: "cp2"}}
	for name, c := range map[string]struct {
		seen    []sighting
		edit    func(nodes []rendezvous.Node)
		refused bool
	}{
		"all run":               {seen: []sighting{up("cp0"), up("cp1"), up("cp2")}},
		"another one is off":    {seen: oneOff, refused: true},
		"it is off itself":      {seen: []sighting{up("cp0"), {name: "cp1"}, up("cp2")}},
		"the other is revoked":  {seen: oneOff, edit: func(n []rendezvous.Node) { n[2].Revoked = true }},
		"the other is reopened": {seen: oneOff, edit: func(n []rendezvous.Node) { n[2].Reopened, n[2].Machine = 1, "" }},
		"the store is new": {seen: []sighting{up("cp0"), {name: "cp1"}, {name: "cp2"}},
			edit: func(n []rendezvous.Node) { n[1].Machine, n[2].Machine = "", "" }},
		"it runs, and has left the spec": {seen: []sighting{up("cp0"), {name: "cp2"}}, refused: true},
		"one address, all are Ready":     {seen: []sighting{sees("cp0", "cp1", "cp2")}},
		"one address, one is NotReady":   {seen: []sighting{sees("cp0", "cp1")}, refused: true},
		"an address is silent":           {seen: []sighting{sees("cp0", "cp1", "cp2"), up("cp1"), {}}, refused: true},
		"the rendezvous checks":          {seen: []sighting{{name: "cp0", answers: true, guards: true}}},
	} {
		var nodes []rendezvous.Node
		for i := range 3 {
			nodes = append(nodes, rendezvous.Node{Name: fmt.Sprint("cp", i), Role: credential.ControlPlane, Machine: "m"})
		}
		if c.edit != nil {
			c.edit(nodes)
		}
		err := checkSightings("cp1", append(nodes, rendezvous.Node{Name: "w1", Role: credential.Worker}), c.seen)
		if (err != nil) != c.refused || (err != nil && !strings.Contains(err.Error(), "`gen revoke cp2`")) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
