package operate

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"muster/internal/base/panics"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// name is the name in the certificate that has answered at the address, or else the spec's, or "".
func (p plane) name() string {
	if proven := p.proven.Load(); proven != nil {
		return *proven
	}
	if p.node != nil {
		return p.node.Name.V
	}
	return ""
}

// sighting is what the control plane at one address has shown of its store.
type sighting struct {
	// name is empty if neither the spec nor the machine says who is at the address.
	name string
	// answers is true if it reads the store, and guards if it keeps the quorum by itself.
	answers, guards bool
	ready           map[string]bool
}

// checkQuorum is the rendezvous' guard of the store's quorum, for earlier releases, which lack it.
func (c *Cluster) checkQuorum(ctx context.Context, name string, report rendezvous.StatusReport) error {
	if !isMember(name, report.Nodes) {
		return nil
	}
	return checkSightings(name, report.Nodes, c.sightAll(ctx))
}

func isMember(name string, nodes []rendezvous.Node) bool {
	return slices.ContainsFunc(nodes, func(n rendezvous.Node) bool { return n.Name == name && mayBeMember(n) })
}

func (c *Cluster) sightAll(ctx context.Context) []sighting {
	seen := make([]sighting, len(c.planes))
	var asking sync.WaitGroup
	for i, p := range c.planes {
		asking.Go(func() {
			defer panics.Catch()
			seen[i] = p.sight(ctx)
		})
	}
	asking.Wait()
	return seen
}

func mayBeMember(n rendezvous.Node) bool { return n.Role == credential.ControlPlane && !n.Revoked }

func (p plane) sight(ctx context.Context) (s sighting) {
	report, err := p.Status(ctx)
	s.name = p.name()
	if err != nil {
		return s
	}
	s.answers = true
	s.guards = report.GuardsQuorum
	if health, err := p.Health(ctx); err == nil { // the first releases have no such call
		s.ready = health.Ready
	}
	return s
}

func checkSightings(leaving string, nodes []rendezvous.Node, seen []sighting) error {
	if !slices.ContainsFunc(seen, func(s sighting) bool { return s.answers && !s.guards }) {
		return nil
	}
	if err := quorumWithout(leaving, nodes, seen); err != nil {
		return fmt.Errorf("%w. If all of them run, let this computer reach each one, at the spec's addresses or with -via: their "+
			"rendezvous is of an earlier release, and does not check this itself", err)
	}
	return nil
}

// quorumWithout takes the members from the records of the nodes, because the rendezvous lists them to nobody.
func quorumWithout(leaving string, nodes []rendezvous.Node, seen []sighting) error {
	living := 0
	var silent []string
	for _, n := range nodes {
		lives := isAlive(n.Name, seen)
		switch {
		case !mayBeMember(n):
		case n.Name == leaving && !lives && n.Machine == "":
			return nil // a store that was made again has records of control planes that never were its members
		case n.Name == leaving:
		case lives:
			living++
		case n.Reopened == 0 || n.Machine != "": // gen reopen has removed the member of the others
			silent = append(silent, n.Name)
		}
	}
	return rendezvous.CheckQuorum(leaving, living, silent)
}

// isAlive goes by the control plane's own answer. For one that gen has no address of, its Node says it.
func isAlive(name string, seen []sighting) bool {
	if i := slices.IndexFunc(seen, func(s sighting) bool { return s.name == name }); i >= 0 {
		return seen[i].answers
	}
	if slices.ContainsFunc(seen, func(s sighting) bool { return s.name == "" && !s.answers }) {
		return false // that address may be this one's
	}
	return slices.ContainsFunc(seen, func(s sighting) bool { return s.ready[name] })
}
