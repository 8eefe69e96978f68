package remove

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// readPlanes finds the other control planes that are healthy, and returns the voting members of etcd.
func (r *removal) readPlanes(ctx context.Context) (voters []string, unlisted error) {
	r.staying = nil
	for _, n := range r.Nodes().Planes() {
		if n == r.leaving || r.Refresh(ctx, n) != nil || n.KubeletIsSilent() {
			continue
		}
		h, err := r.plane.Ask(ctx, n, 10*r.Pause)
		if err != nil || !h.APIIsReady || h.EtcdTrouble != "" {
			continue // it does not count as healthy
		}
		r.staying = append(r.staying, n)
		if len(voters) == 0 {
			voters = votersIn(h.Members)
			unlisted = h.Unlisted
		}
	}
	return voters, unlisted
}

func votersIn(members []rolling.EtcdMember) (names []string) {
	for _, member := range members {
		if !member.IsLearner {
			names = append(names, member.Name)
		}
	}
	return names
}

// checkQuorums returns why the cluster cannot do without a control plane.
func (r *removal) checkQuorums(ctx context.Context) []string {
	if len(r.Nodes().Planes()) == 1 && r.Nodes().Planes()[0] == r.leaving {
		return []string{"it is the only control plane, so the cluster would end: add another one first, or to replace it, " +
			"run gen backup and gen restore"}
	}
	voters, err := r.readPlanes(ctx)
	if err != nil {
		return []string{fmt.Sprintf("%v, so gen cannot tell whether it keeps its quorum: see gen status -check", err)}
	}
	voters = pick.Without(voters, []string{r.Node})
	if len(r.staying) == 0 {
		return []string{"no other control plane is healthy: see gen status -check"}
	}
	dead := pick.Where(voters, func(name string) bool {
		return !slices.ContainsFunc(r.staying, func(n *session.Node) bool { return n.Name == name })
	})
	if len(dead) > 0 && 2*len(dead) >= len(voters) {
		return []string{fmt.Sprintf("without it etcd would lose its quorum, because %s is not healthy: fix that, or first run gen remove "+
			"-off %s", problem.Names(dead), dead[0])}
	}
	if err := r.CheckStore(ctx); err != nil {
		return []string{err.Error()}
	}
	return nil
}
