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

// isDeadControlPlane reports whether a control plane was not read, because it is not Ready.
func (n *nodeState) isDeadControlPlane() bool {
	return n.IsControlPlane && n.err != nil && !n.Object.Ready()
}

// awaitsRepair reports whether a broken machine gets something that it cannot be judged by until its visit ends.
func (m *comparedMachine) awaitsRepair() bool {
	return (m.getsOSUpdates || m.needsReboot) && rolling.BrokenReason(m.Node) != ""
}

// skipsHealthCheck reports whether a machine keeps its job's changes even if it is unhealthy afterwards.
func (m *comparedMachine) skipsHealthCheck() bool { return m.awaitsRepair() || m.staysUnfinished }

// checkControlPlaneHealth refuses the run for control planes that are dead or unhealthy, and returns these. A dead one does not
// stop harmless changes, and a broken one not its own mending.
func (in *preflight) checkControlPlaneHealth(ctx context.Context) (unhealthyNodes session.Nodes, err error) {
	dead := pick.Where(in.nodeStates, (*nodeState).isDeadControlPlane)
	in.controlPlane.IgnoreHealth(session.NodesOf(dead))
	if len(dead) > 0 && !in.isNonDisruptiveRun() {
		for _, n := range dead {
			in.plan.Refusals.Add(code.NeedsAllControlPlanes, n.Name,
				"all control planes have to take part in a change that restarts something, or could cut "+
					"one off, and it is not Ready: repair it, or remove it with "+in.Hints.Command("remove", "-off", n.Name))
		}
	}
	// It goes before the other control planes only if no other one is unfinished.
	unfinished := pick.Where(in.machines, func(m *comparedMachine) bool { return m.IsControlPlane && rolling.HasUnfinishedChange(m.Node) })
	if len(unfinished) == 1 && unfinished[0].awaitsRepair() {
		in.controlPlane.IgnoreHealth(session.NodesOf(unfinished))
	}
	var unhealthy session.Lines
	err = in.Await(ctx, 120*in.Pause, func() (err error) { // a controller that has lost its Lease needs a minute to be Ready again
		if unhealthy, err = in.controlPlane.Problems(ctx, session.NodesOf(in.comparedControlPlanes())); err != nil ||
			len(in.plan.Refusals) > 0 {
			return err
		}
		return unhealthy.AsError()
	})
	if len(unhealthy) == 0 && (err != nil || len(dead) == 0 || in.isNonDisruptiveRun()) {
		return nil, err
	}
	in.plan.Refusals = append(in.plan.Refusals, unhealthy...)
	return session.NodesOf(pick.Where(in.nodeStates, func(n *nodeState) bool {
		return n.isDeadControlPlane() || slices.ContainsFunc(unhealthy, func(l session.Line) bool { return l.Machine == n.Name })
	})), nil
}

// isNonDisruptiveRun reports whether the run restarts nothing, and cannot cut a control plane off.
func (s *clusterState) isNonDisruptiveRun() bool {
	changesShared := slices.ContainsFunc(s.kubeadmConfigMaps(), func(c *kubeadmConfigMap) bool { return len(c.next.Changed) > 0 })
	return !changesShared && len(s.addons) == 0 && !slices.ContainsFunc(s.machines, func(m *comparedMachine) bool {
		return m.runsKubeadm || hasChangesAt(change.StageRendezvous)(m) || m.getsNoExecuteTaint() || s.jobs.isDisruptive(m) ||
			m.switchesProxyMode || s.hasPendingWork(s.proxy.kind, m) || s.hasPendingWork(change.WorkEndpoint, m) ||
			(m.IsControlPlane && slices.Contains(s.jobs.machineJob(m).Steps, templates.StepConfirm))
	})
}

// needsEarlyRecheck reports whether a machine that an earlier run has broken has to be judged before its own turn,
// because other machines change earlier.
func (s *clusterState) needsEarlyRecheck(m *comparedMachine) bool {
	if rolling.BrokenReason(m.Node) == "" || m.runsKubeadm { // then it is the first of them
		return false
	}
	return slices.ContainsFunc(s.machines, func(other *comparedMachine) bool {
		return other != m && (other.runsKubeadm || hasChangesAt(change.StageRendezvous)(other))
	})
}
