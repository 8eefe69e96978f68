package apply

import (
	"context"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// keepToUsers replaces a plan that cannot run by one that only changes users, so that no leaked key has to wait. A control
// plane is healthy only while etcd has its quorum, so one is enough.
func (in *preflight) keepToUsers(ctx context.Context, unhealthyPlanes session.Nodes) error {
	isUsable := func(m *machine) bool { return !slices.Contains(unhealthyPlanes, m.Node) }
	getsUsers := func(m *machine) bool { return isUsable(m) && m.Needs(change.Users) }
	if !slices.ContainsFunc(in.comparedPlanes(), isUsable) || !slices.ContainsFunc(in.machines, getsUsers) {
		return nil
	}
	obstacle := in.obstacleToRun(ctx, unhealthyPlanes)
	if obstacle == "" {
		return nil
	}
	untouched, err := readCluster(ctx, in.API) // the first plan has written into the record
	if err != nil {
		return err
	}
	whole := in.plan
	*in.draft = draft{newSurvey(in.request, untouched, in.readings), session.NewPlan(whole.Cluster, in.version)}
	in.onlyUsers = true
	in.plane.IgnoreHealth(unhealthyPlanes)
	in.choose()
	in.machines = pick.Where(in.machines, getsUsers)
	for _, m := range in.machines {
		m.work = work{staysUnfinished: rolling.HasUnfinishedChange(m.Node)}
		m.Differences = pick.Where(m.Differences, func(d change.Difference) bool { return d.Effect == change.Users })
		in.plan.Changes.Add(m.Name, m.Lines()...)
	}
	in.plan.ClusterVersion = whole.ClusterVersion
	in.plan.NotApplied.Add(code.ChangePostponed, "", "all but these changes of users, while "+obstacle)
	(&checker{in.draft}).checkGen()
	(&historian{in.draft}).checkHistory()
	return nil
}

// obstacleToRun says what may stop the run before all machines have their users. It is empty if nothing does.
func (in *preflight) obstacleToRun(ctx context.Context, unhealthyPlanes session.Nodes) string {
	const runAgain = ": run the same command again for the rest"
	if len(unhealthyPlanes) > 0 {
		return "the control plane is not healthy on " + session.JoinNames(unhealthyPlanes) + ": see " + in.Hints.Command("status", "-check")
	}
	broken := pick.Where(in.readings, func(n *nodeState) bool {
		return in.names(n) && (rolling.BrokenReason(n.Node) != "" || (n.trouble != nil && rolling.HasUnfinishedChange(n.Node)))
	})
	if len(broken) > 0 {
		return "an earlier run has stopped at " + session.JoinNames(broken) + runAgain
	}
	if slices.ContainsFunc(in.machines, (*machine).stopsPods) && in.hasEarlierRecords() && in.guard.HasEarlierRegression(ctx) {
		return "the cluster is worse than before an earlier run" + runAgain
	}
	needsChecks := slices.ContainsFunc(in.machines, func(m *machine) bool { return !in.jobs.onlyChangesUsers(m) && m.isVisited() })
	if !needsChecks {
		return ""
	}
	unknown := in.Await(ctx, 3*in.Pause, func() error {
		_, err := in.Problems(ctx)
		return err
	})
	if unknown != nil {
		return "the health check has no result" + runAgain
	}
	return ""
}

// usersPhase is for the plan of keepToUsers. The machines at which an earlier run has stopped go last, and without a Visit,
// so they keep their marks and cordons.
func (s *schedule) usersPhase(changer *machineChanger) session.Phase {
	unfinished := pick.Where(s.machines, func(m *machine) bool { return m.staysUnfinished })
	batcher := s.batcher
	batcher.IsUrgent = always
	visit := func(ctx context.Context, m *machine) error {
		return s.gate.At(m).RunChange(ctx, false, func() error { return changer.runMachineJob(ctx, m) })
	}
	healthy := batcher.SplitIntoBatches(pick.Without(s.machines, unfinished), s.jobs.isDisturbed, false)
	return session.NewPhase("machines", true, func(ctx context.Context) error {
		if err := batcher.ForEachBatch(healthy, session.InParallelUnlimited(visit))(ctx); err != nil {
			return err
		}
		return session.InParallel(changer.runMachineJob)(ctx, unfinished)
	})
}
