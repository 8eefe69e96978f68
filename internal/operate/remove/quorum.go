package remove

import (
	"context"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/redundancy"
	"muster/internal/operate/session"
)

// readOtherControlPlanes sets r.staying to the other control planes that are healthy, and returns the voting members
// of etcd.
func (r *removalRun) readOtherControlPlanes(ctx context.Context) (voters []string, listErr error) {
	r.staying, voters, listErr = redundancy.ReadOthers(ctx, r.controlPlane, r.leaving)
	return voters, listErr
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
	others := pick.Without(r.Nodes().ControlPlanes(), session.Nodes{r.leaving})
	if away := pick.Where(others, (*session.Node).IsUnderMaintenance); len(away) > 0 && 2*len(r.staying) <= len(others) {
		return atRisk("without it the control planes would lose their quorum, because %s is under maintenance: first run %s",
			session.JoinNames(away), r.Hints.Command("uncordon", away[0].Name))
	}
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

func (p *removalPlanner) checkEndpoint(ctx context.Context) []string {
	endpoint := redundancy.Endpoint{Session: p.Session, Common: p.Common, Cluster: p.Spec.Cluster, Plan: p.plan, Leaving: p.leaving,
		Staying: p.staying, Alternative: "to replace the machine, " + p.backupAndRestoreAdvice()}
	return endpoint.Check(ctx)
}

// backupAndRestoreAdvice returns the advice for replacing a control plane that cannot be removed.
func (r *removalRun) backupAndRestoreAdvice() string {
	return "run " + r.Hints.Command("backup", "FILE") + " and " + r.Hints.Command("restore", "FILE")
}
