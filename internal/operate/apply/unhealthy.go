package apply

import (
	"context"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/templates"
)

// isDeadPlane reports whether a control plane was not read, because it is not Ready.
func (n *nodeState) isDeadPlane() bool {
	return n.IsControlPlane && n.trouble != nil && !n.Object.Ready()
}

// mayBeMended reports whether a broken machine gets something that it cannot be judged by until its visit ends.
func (m *machine) mayBeMended() bool {
	return (m.patches || m.reboots) && rolling.BrokenReason(m.Node) != ""
}

// skipsHealth reports whether a machine keeps its job's changes even if it is unhealthy afterwards.
func (m *machine) skipsHealth() bool { return m.mayBeMended() || m.staysUnfinished }

// checkPlanes refuses the run for control planes that are dead or unhealthy, and returns these. A dead one does not
// stop harmless changes, and a broken one not its own mending.
func (in *preflight) checkPlanes(ctx context.Context) (unwell session.Nodes, err error) {
	dead := pick.Where(in.readings, (*nodeState).isDeadPlane)
	in.plane.IgnoreHealth(session.NodesOf(dead))
	if len(dead) > 0 && !in.isHarmless() {
		for _, n := range dead {
			in.plan.Refusals.Add(code.NeedsAllControlPlanes, n.Name,
				"all control planes have to take part in a change that restarts something, or could cut "+
					"one off, and it is not Ready: repair it, or remove it with "+in.Hints.Command("remove", "-off", n.Name))
		}
	}
	// It goes before the other control planes only if no other one is unfinished.
	unfinished := pick.Where(in.machines, func(m *machine) bool { return m.IsControlPlane && rolling.HasUnfinishedChange(m.Node) })
	if len(unfinished) == 1 && unfinished[0].mayBeMended() {
		in.plane.IgnoreHealth(session.NodesOf(unfinished))
	}
	var unhealthy session.Lines
	err = in.Await(ctx, 120*in.Pause, func() (err error) { // a controller that has lost its Lease needs a minute to be Ready again
		if unhealthy, err = in.plane.Problems(ctx, session.NodesOf(in.comparedPlanes())); err != nil || len(in.plan.Refusals) > 0 {
			return err
		}
		return unhealthy.AsError()
	})
	if len(unhealthy) == 0 && (err != nil || len(dead) == 0 || in.isHarmless()) {
		return nil, err
	}
	in.plan.Refusals = append(in.plan.Refusals, unhealthy...)
	return session.NodesOf(pick.Where(in.readings, func(n *nodeState) bool {
		return n.isDeadPlane() || slices.ContainsFunc(unhealthy, func(l session.Line) bool { return l.Machine == n.Name })
	})), nil
}

// isHarmless reports whether the run restarts nothing, and cannot cut a control plane off.
func (s *clusterState) isHarmless() bool {
	changesShared := slices.ContainsFunc(s.configurations(), func(c *configuration) bool { return len(c.next.Changed) > 0 })
	return !changesShared && len(s.addons) == 0 && !slices.ContainsFunc(s.machines, func(m *machine) bool {
		return m.runsKubeadm || hasStage(change.OnRendezvous)(m) || m.getsEvictingTaint() || s.jobs.isDisturbed(m) ||
			m.movesProxy || s.awaits(s.proxy.kind, m) || s.awaits(change.NewEndpoint, m) ||
			(m.IsControlPlane && slices.Contains(s.jobs.machineJob(m).Steps, templates.StepConfirm))
	})
}

// holdsUpPlanes reports whether a machine that an earlier run has broken has to be judged before its own turn,
// because other machines change earlier.
func (s *clusterState) holdsUpPlanes(m *machine) bool {
	if rolling.BrokenReason(m.Node) == "" || m.runsKubeadm { // then it is the first of them
		return false
	}
	return slices.ContainsFunc(s.machines, func(other *machine) bool {
		return other != m && (other.runsKubeadm || hasStage(change.OnRendezvous)(other))
	})
}
