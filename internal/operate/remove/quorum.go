package remove

import (
	"context"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// readOtherControlPlanes sets r.staying to the other control planes that are healthy, and returns the voting members
// of etcd.
func (r *removalRun) readOtherControlPlanes(ctx context.Context) (voters []string, listErr error) {
	r.staying = nil
	for _, n := range r.Nodes().ControlPlanes() {
		if n == r.leaving || r.RefreshNode(ctx, n) != nil || n.IsKubeletUnreachable() {
			continue
		}
		h, err := r.controlPlane.ReadHealth(ctx, n, 10*r.PollInterval)
		if err != nil || !h.APIIsReady || h.EtcdProblem != "" {
			continue // the control plane does not count as healthy
		}
		r.staying = append(r.staying, n)
		if len(voters) == 0 {
			voters = votingMemberNames(h.Members)
			listErr = h.MemberListErr
		}
	}
	return voters, listErr
}

func votingMemberNames(members []rolling.EtcdMember) (names []string) {
	for _, member := range members {
		if !member.IsLearner {
			names = append(names, member.Name)
		}
	}
	return names
}

// checkQuorums returns refusals if the leaving node is the last control plane, or if etcd or the store might lose
// quorum without it.
func (r *removalRun) checkQuorums(ctx context.Context) []code.Message {
	if len(r.Nodes().ControlPlanes()) == 1 && r.Nodes().ControlPlanes()[0] == r.leaving {
		return []code.Message{code.LastControlPlane.Message("it is the only control plane, so the cluster would end: " +
			"add another one first, or to replace it, " + r.backupAndRestoreAdvice())}
	}
	atRisk := func(format string, args ...any) []code.Message {
		return []code.Message{code.QuorumAtRisk.Messagef(format, args...)}
	}
	voters, err := r.readOtherControlPlanes(ctx)
	if err != nil {
		return atRisk("%v, so gen cannot tell whether it keeps its quorum: see %s", err, r.Hints.Command("status", "-check"))
	}
	voters = pick.Without(voters, []string{r.Node})
	if len(r.staying) == 0 {
		return atRisk("no other control plane is healthy: see %s", r.Hints.Command("status", "-check"))
	}
	dead := pick.Where(voters, func(name string) bool {
		return !slices.ContainsFunc(r.staying, func(n *session.Node) bool { return n.Name == name })
	})
	if len(dead) > 0 && 2*len(dead) >= len(voters) {
		return atRisk("without it etcd would lose its quorum, because %s is not healthy: fix that, or first run %s", problem.Names(dead),
			r.Hints.Command("remove", "-off", dead[0]))
	}
	if err := r.CheckStore(ctx); err != nil {
		return atRisk("%v", err)
	}
	return nil
}

// backupAndRestoreAdvice returns the advice for replacing a control plane that cannot be removed.
func (r *removalRun) backupAndRestoreAdvice() string {
	return "run " + r.Hints.Command("backup", "FILE") + " and " + r.Hints.Command("restore", "FILE")
}
