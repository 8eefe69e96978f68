package formation

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
)

// planes are the control planes that this machine knows: first those of its document, in the order of the spec, then
// those that were added to the spec later, which it learnt from others. A value is never changed, only replaced.
type planes struct {
	order     rendezvous.ControlPlanes
	addressOf map[string]string // the address of each one's store
	later     map[string]string // the same, only for those that the document does not name
	peers     map[string]Peer   // all except this machine
}

// newPlanes makes a list of the document's control planes and of later. It reuses the peers of the list before.
func newPlanes(cfg Config, later map[string]string, before *planes) (*planes, error) {
	p := &planes{addressOf: map[string]string{}, later: map[string]string{}, peers: map[string]Peer{}}
	all := slices.Clone(cfg.ControlPlanes)
	for _, name := range slices.Sorted(maps.Keys(later)) {
		if !slices.ContainsFunc(all, func(c ControlPlane) bool { return c.Name == name }) {
			all = append(all, ControlPlane{Name: name, Address: later[name]})
			p.later[name] = later[name]
		}
	}
	for _, c := range all {
		p.order = append(p.order, c.Name)
		p.addressOf[c.Name] = c.Address
		if c.Name == cfg.Self {
			continue
		}
		if before != nil && before.peers[c.Name] != nil && before.addressOf[c.Name] == c.Address {
			p.peers[c.Name] = before.peers[c.Name]
			continue
		}
		var err error
		if p.peers[c.Name], err = cfg.Reach(c); err != nil {
			return nil, fmt.Errorf("connect to control plane %s: %w", c.Name, err)
		}
	}
	return p, nil
}

// missing returns the other control planes that did not answer.
func (p *planes) missing(answers map[string]rendezvous.Membership) []string {
	return slices.DeleteFunc(slices.Clone(p.order), func(name string) bool {
		_, answered := answers[name]
		return answered || p.peers[name] == nil
	})
}

// at returns the name of the control plane with this address, or the address if it is unknown.
func (p *planes) at(address string) string {
	for _, name := range p.order {
		if p.addressOf[name] == address {
			return name
		}
	}
	return address
}

// addresses returns the addresses of the others' stores.
func (p *planes) addresses() []string {
	var list []string
	for _, name := range p.order {
		if p.peers[name] != nil {
			list = append(list, p.addressOf[name])
		}
	}
	return list
}

// confirm asks a control plane to promise that it keeps the store, and reports whether it does.
func (p *planes) confirm(ctx context.Context, name, uid string) bool {
	peer := p.peers[name]
	return peer != nil && peer.Confirm(ctx, uid) == nil
}

// revoked reports whether a control plane is revoked, so that this one neither waits for it nor counts it. If this one
// is revoked itself, it takes nobody for revoked. Otherwise two revoked members could both go on alone.
func (f *Formation) revoked(name string) bool {
	return name != f.Self && f.Revoked != nil && f.Revoked(name) && !f.Revoked(f.Self)
}

// missing returns the other control planes that did not answer and are not revoked.
func (f *Formation) missing(answers map[string]rendezvous.Membership) []string {
	return slices.DeleteFunc(f.known().missing(answers), f.revoked)
}

// unrevoked returns the addresses of the control planes that this one knows and that are not revoked, by name.
func (f *Formation) unrevoked() map[string]string {
	addresses := maps.Clone(f.known().addressOf)
	maps.DeleteFunc(addresses, func(name, _ string) bool { return f.revoked(name) })
	return addresses
}

// ControlPlanes returns the names of all control planes that this one knows.
func (f *Formation) ControlPlanes() rendezvous.ControlPlanes { return f.known().order }

// Addresses returns the addresses of all control planes that this one knows, by name.
func (f *Formation) Addresses() map[string]netip.Addr {
	addresses := map[string]netip.Addr{}
	for name, address := range f.known().addressOf {
		if at, err := netip.ParseAddrPort(address); err == nil { // an unknown address is empty
			addresses[name] = at.Addr().Unmap()
		}
	}
	return addresses
}

func (f *Formation) known() *planes {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.planes
}

// setKnown changes the list of control planes that the document does not name. It writes the list to the disk before
// it uses it.
func (f *Formation) setKnown(change func(later map[string]string)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	later := maps.Clone(f.planes.later)
	change(later)
	planes, err := newPlanes(f.Config, later, f.planes)
	if err != nil || maps.Equal(planes.later, f.planes.later) {
		return err
	}
	if err := durable.WriteJSON(f.Known, planes.later); err != nil {
		return err
	}
	f.planes = planes
	return nil
}

// addKnown adds control planes to the list.
func (f *Formation) addKnown(planes map[string]string) error {
	return f.setKnown(func(later map[string]string) { maps.Copy(later, planes) })
}

// learn adds the control planes that the store has and the document does not name. It drops one only when it is
// revoked and not a member. One that is just not a member stays, because it may be being reinstalled, or the store may
// have been made again without it.
func (f *Formation) learn(ctx context.Context, s state) error {
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	noted, err := f.Service.NotedMembers(ctx)
	if err != nil {
		return err
	}
	p := f.known()
	candidates := maps.Clone(p.later)
	for name, address := range noted {
		if _, named := p.addressOf[name]; !named || p.later[name] != "" {
			candidates[name] = address
		}
	}
	gone := map[string]bool{}
	for name, address := range candidates {
		if gone[name], err = f.Service.Revoked(ctx, name); err != nil {
			return err
		}
		gone[name] = gone[name] && !slices.ContainsFunc(s.Members, func(m Member) bool { return m.Address == address })
	}
	return f.setKnown(func(later map[string]string) {
		for name, address := range candidates {
			later[name] = address
			if gone[name] {
				delete(later, name)
			}
		}
	})
}

// checkOtherKnows returns an error if a third member is to be added, and the second one does not know it yet or takes
// it for revoked. If the first member's disk is lost later, the second one has to know that there is a third.
// Otherwise it would go on alone, as the last one of two. With three members nobody goes on alone.
func (f *Formation) checkOtherKnows(ctx context.Context, s state, a rendezvous.Admission) error {
	members, err := f.Engine.Members(ctx)
	if err != nil {
		return membersBusy(err)
	}
	others := slices.DeleteFunc(members, func(m Member) bool { return m.ID == s.ID || m.Address == a.Address })
	if len(others) != 1 {
		return nil
	}
	noted, err := f.Service.NotedMembers(ctx)
	if err != nil {
		return err
	}
	planes := f.known()
	for name, address := range noted {
		if address != others[0].Address || planes.peers[name] == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		other, err := planes.peers[name].Membership(ctx)
		if err != nil {
			return membersBusy(err)
		}
		if _, knows := other.Known[a.Node]; knows {
			return nil
		}
	}
	return rendezvous.Errorf(rendezvous.CodeUnavailable, "the member at %s has to know of %s first: ask again", others[0].Address, a.Node)
}
