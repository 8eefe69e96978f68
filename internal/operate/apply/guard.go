package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/templates"
)

// This file connects the batches of gen apply to rolling.Guard, which stops the run if the cluster degrades.

func (m *comparedMachine) stopsPods() bool { return m.needsDrain || m.stopsRemainingPods() }

// stopsRemainingPods reports whether a machine's change may stop the pods that no drain has evicted.
func (m *comparedMachine) stopsRemainingPods() bool {
	return m.getsOSUpdates || m.needsReboot || m.stopsContainers()
}

// resetsProbes reports whether a machine's pods keep running, but are unready for a moment because its kubelet restarts.
func (b *jobBuilder) resetsProbes(m *comparedMachine) bool {
	if !b.version.ResetsProbesAtKubeletRestart() || m.stopsRemainingPods() || !m.hasJob() {
		return false
	}
	return m.writesKubeletConfig || slices.Contains(b.machineJob(m).Steps, templates.StepKubelet)
}

// onlyChangesUsers reports whether updating a machine changes nothing but user accounts and SSH keys.
func (b *jobBuilder) onlyChangesUsers(m *comparedMachine) bool {
	isOther := func(d change.Difference) bool { return d.Effect != change.EffectUsers }
	return m.HasEffect(change.EffectUsers) && !b.isDisruptive(m) && !m.stopsPods() && len(m.mounts) == 0 &&
		!slices.ContainsFunc(m.DifferencesIn(change.StageMachine), isOther)
}

// hasUnverifiedWorkloads reports whether an earlier run ended before it saw Ready replacements for the pods that it
// had stopped. Nodes that gen has left cordoned do not count, because they are checked when their batch runs.
func (s *clusterState) hasUnverifiedWorkloads() bool {
	return slices.ContainsFunc(s.allNodes,
		func(n *session.Node) bool { return rolling.HasEvictionRecord(n) && !rolling.IsCordonedByGen(n) })
}

// hasCordonedMachine reports whether this run still has to uncordon a machine. Until then, the health of workloads
// cannot be checked, because they may depend on a pod that only the cordoned machine can run.
func (c *machineExecutor) hasCordonedMachine() bool {
	return slices.ContainsFunc(session.NodesOf(session.StillInCluster(c.machines)), rolling.IsCordonedByGen)
}

// checkEarlierRuns returns an error while a workload that an earlier run has disrupted is still unhealthy. It blocks
// only batches that stop pods. Any other change may be urgent, or may be the fix, such as a new registry password.
func (c *machineExecutor) checkEarlierRuns(ctx context.Context, batch []*comparedMachine) error {
	if slices.ContainsFunc(batch, (*comparedMachine).stopsPods) && !c.hasCordonedMachine() {
		named := pick.Where(batch, func(m *comparedMachine) bool { return slices.Contains(c.Names, m.Name) })
		if err := c.guard.CheckEarlierRuns(ctx, session.NodesOf(named)...); err != nil {
			return err
		}
	}
	resumed := pick.Where(batch, func(m *comparedMachine) bool { return m.stopsPods() || rolling.IsCordonedByGen(m.Node) })
	return c.guard.ResumeTracking(session.NodesOf(resumed)...)
}

// drainAndCheckBatch drains the machines of a batch that need a drain, and then checks the cluster's health again. The
// batch's changes may begin only if it returns nil.
func (c *machineExecutor) drainAndCheckBatch(ctx context.Context, batch []*comparedMachine) error {
	drained := session.NodesOf(pick.Where(batch, willBeDrained))
	if err := c.drainer.Drain(ctx, drained...); err != nil {
		return fmt.Errorf("%s: the drain did not finish: %w", session.JoinNames(drained), err)
	}
	complete := func(ctx context.Context, m *comparedMachine) error { return c.gate.UpdateFor(m).CompleteBaseline(ctx) }
	if err := session.InParallelUnlimited(complete)(ctx, batch); err != nil {
		return err
	}
	if len(drained) > 0 { // check again, because the drain may have taken minutes
		if err := c.guard.Check(ctx); err != nil {
			return err
		}
	}
	batch = session.StillInCluster(batch)
	c.stopping = session.NodesOf(pick.Where(batch, (*comparedMachine).stopsRemainingPods))
	if err := c.guard.CheckBeforeStop(ctx, c.stopping, c.stopping); err != nil {
		return fmt.Errorf("%s: the change has not begun: %w", session.JoinNames(c.stopping), err)
	}
	restarting := session.NodesOf(pick.Where(batch, c.jobs.resetsProbes))
	if err := c.guard.CheckBeforeProbeReset(ctx, restarting, c.stopping); err != nil {
		return fmt.Errorf("%s: the change has not begun: %w", session.JoinNames(restarting), err)
	}
	// Pods with local data stay in a drain too.
	return c.guard.TrackWorkloads(ctx, session.NodesOf(pick.Where(batch, (*comparedMachine).stopsPods))...)
}
