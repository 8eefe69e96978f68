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

// nodeName is the name in the certificate that has answered at the address, or else the spec's, or "".
func (p controlPlaneClient) nodeName() string {
	if proven := p.certificateName.Load(); proven != nil {
		return *proven
	}
	if p.node != nil {
		return p.node.Name.V
	}
	return ""
}

// storeProbe is what the control plane at one address has shown of its store.
type storeProbe struct {
	// name is empty if neither the spec nor the machine says who is at the address.
	name string
	// readsStore is true if it reads the store, and guards if it keeps the quorum by itself.
	readsStore, guardsQuorum bool
	ready                    map[string]bool
}

// checkQuorumBeforeRevoke is the rendezvous' guard of the store's quorum, for earlier releases, which lack it.
func (c *Cluster) checkQuorumBeforeRevoke(ctx context.Context, name string, report rendezvous.StatusReport) error {
	if !isStoreMember(name, report.Nodes) {
		return nil
	}
	return checkQuorumIfUnguarded(name, report.Nodes, c.probeAllStores(ctx))
}

func isStoreMember(name string, nodes []rendezvous.Node) bool {
	return slices.ContainsFunc(nodes, func(n rendezvous.Node) bool { return n.Name == name && mayBeStoreMember(n) })
}

func (c *Cluster) probeAllStores(ctx context.Context) []storeProbe {
	seen := make([]storeProbe, len(c.clients))
	var asking sync.WaitGroup
	for i, p := range c.clients {
		asking.Go(func() {
			defer panics.Catch()
			seen[i] = p.probeStore(ctx)
		})
	}
	asking.Wait()
	return seen
}

func mayBeStoreMember(n rendezvous.Node) bool { return n.Role == credential.ControlPlane && !n.Revoked }

func (p controlPlaneClient) probeStore(ctx context.Context) (s storeProbe) {
	report, err := p.Status(ctx)
	s.name = p.nodeName()
	if err != nil {
		return s
	}
	s.readsStore = true
	s.guardsQuorum = report.GuardsQuorum
	if health, err := p.Health(ctx); err == nil { // the first releases have no such call
		s.ready = health.Ready
	}
	return s
}

func checkQuorumIfUnguarded(leaving string, nodes []rendezvous.Node, seen []storeProbe) error {
	if !slices.ContainsFunc(seen, func(s storeProbe) bool { return s.readsStore && !s.guardsQuorum }) {
		return nil
	}
	if err := checkQuorumWithout(leaving, nodes, seen); err != nil {
		return fmt.Errorf("%w. If all of them run, let this computer reach each one, at the spec's addresses or with -via: their "+
			"rendezvous is of an earlier release, and does not check this itself", err)
	}
	return nil
}

// checkQuorumWithout takes the members from the records of the nodes, because the rendezvous lists them to nobody.
func checkQuorumWithout(leaving string, nodes []rendezvous.Node, seen []storeProbe) error {
	living := 0
	var silent []string
	for _, n := range nodes {
		lives := isControlPlaneAlive(n.Name, seen)
		switch {
		case !mayBeStoreMember(n):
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

// isControlPlaneAlive goes by the control plane's own answer. For one that gen has no address of, its Node says it.
func isControlPlaneAlive(name string, seen []storeProbe) bool {
	if i := slices.IndexFunc(seen, func(s storeProbe) bool { return s.name == name }); i >= 0 {
		return seen[i].readsStore
	}
	if slices.ContainsFunc(seen, func(s storeProbe) bool { return s.name == "" && !s.readsStore }) {
		return false // that address may be this one's
	}
	return slices.ContainsFunc(seen, func(s storeProbe) bool { return s.ready[name] })
}
