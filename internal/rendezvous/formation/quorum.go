package formation

import (
	"context"
	"slices"

	"muster/internal/rendezvous"
)

// CheckQuorum implements rendezvous.Members. The check is needed because dqlite removes any member on request, and a
// store that loses its quorum that way cannot undo the removal.
func (f *Formation) CheckQuorum(ctx context.Context, node string) error {
	leaving, err := f.Service.MemberAddress(ctx, node)
	if err != nil || leaving == "" {
		return err
	}
	brief, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	members, err := f.Engine.Members(brief)
	if err != nil {
		return membersBusy(err)
	}
	if !slices.ContainsFunc(members, func(m Member) bool { return m.Address == leaving }) {
		return nil
	}
	answering := f.reachableVoters(ctx)
	if !answering[leaving] {
		return nil // Removing an unreachable member cannot reduce the available votes.
	}
	living := 0
	var silent []string
	for _, m := range members {
		switch {
		case m.Address == leaving:
		case answering[m.Address]:
			living++
		default:
			silent = append(silent, f.known().at(m.Address))
		}
	}
	return rendezvous.CheckQuorum(node, living, silent)
}

// reachableVoters returns the addresses of the control planes that respond, hold this store, and are not revoked.
func (f *Formation) reachableVoters(ctx context.Context) map[string]bool {
	addresses := map[string]bool{f.Address: true}
	for name, a := range f.ask(ctx) {
		if a.Holds && a.UID == f.current().UID && !f.revoked(name) {
			addresses[f.known().addressOf[name]] = true
		}
	}
	return addresses
}
