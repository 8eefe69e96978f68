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

// isDeadControlPlane reports whether the Node is a control plane that was not read, and is not Ready or is under
// maintenance.
func (n *nodeState) isDeadControlPlane() bool {
	return n.IsControlPlane && n.err != nil && (!n.Object.IsReady() || n.IsUnderMaintenance())
}

// awaitsRepair reports whether the machine is marked broken, and this run installs OS updates on it or reboots it. Its
// health can then be checked only after the whole update.
func (m *comparedMachine) awaitsRepair() bool {
	return (m.getsOSUpdates || m.needsReboot) && rolling.BrokenReason(m.Node) != ""
}

// skipsHealthCheck reports whether a machine keeps its job's changes even if the machine is unhealthy afterwards.
func (m *comparedMachine) skipsHealthCheck() bool { return m.awaitsRepair() || m.staysUnfinished }

// checkControlPlaneHealth refuses the run if control planes are dead or unhealthy, and returns their Nodes. A dead
// control plane does not block changes that restart nothing. A broken control plane does not block the OS update or
// reboot that may fix it.
func (in *preflight) checkControlPlaneHealth(ctx context.Context) (unhealthyNodes session.Nodes, err error) {
	dead := pick.Where(in.nodeStates, (*nodeState).isDeadControlPlane)
	in.controlPlane.IgnoreHealth(session.NodesOf(dead))
	if in.NoSpec { // postponeControlPlanes has taken the other control planes out of the run
		dead = pick.Where(dead, func(n *nodeState) bool { return !n.IsUnderMaintenance() })
	}
	if len(dead) > 0 && !in.isNonDisruptiveRun() {
		for _, n := range dead {
			state := "not Ready: repair it, or remove it with " + in.Hints.Command("remove", "-off", n.Name)
			if n.IsUnderMaintenance() {
				state = "under maintenance: first run " + in.Hints.Command("uncordon", n.Name)
			}
			in.plan.Refusals.Add(code.NeedsAllControlPlanes, n.Name,
				"all control planes have to take part in a change that restarts something, or could cut one off, and it is "+state)
		}
	}
	// Exempt a broken control plane from the health check only if no other control plane is unfinished. Only then is
	// it certain to be updated first.
	unfinished := pick.Where(in.machines, func(m *comparedMachine) bool { return m.IsControlPlane && rolling.HasUnfinishedChange(m.Node) })
	if len(unfinished) == 1 && unfinished[0].awaitsRepair() {
		in.controlPlane.IgnoreHealth(session.NodesOf(unfinished))
	}
	var unhealthy session.PlanLines
	// A controller that has lost its Lease needs a minute to become Ready again.
	err = in.Await(ctx, 120*in.PollInterval, func() (err error) {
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
		return n.isDeadControlPlane() || slices.ContainsFunc(unhealthy, func(l session.PlanLine) bool { return l.Machine == n.Name })
	})), nil
}

// isNonDisruptiveRun reports whether the run restarts nothing, and cannot make a control plane unreachable.
func (s *clusterState) isNonDisruptiveRun() bool {
	changesShared := slices.ContainsFunc(s.kubeadmConfigMaps(), func(c *kubeadmConfigMap) bool { return len(c.next.Changed) > 0 })
	return !changesShared && len(s.addons) == 0 && !slices.ContainsFunc(s.machines, func(m *comparedMachine) bool {
		return m.runsKubeadm || hasChangesInStage(change.StageRendezvous)(m) || m.getsNoExecuteTaint() || s.jobs.isDisruptive(m) ||
			m.switchesProxyMode || s.hasPendingWork(s.proxy.kind, m) || s.hasPendingWork(change.WorkEndpoint, m) ||
			(m.IsControlPlane && slices.Contains(s.jobs.machineJob(m).Steps, templates.StepConfirm))
	})
}

// needsEarlyRecheck reports whether a machine that an earlier run has broken must be checked at the start of this run.
// That is necessary if control planes would change before that machine's batch.
func (s *clusterState) needsEarlyRecheck(m *comparedMachine) bool {
	// A broken machine that runs kubeadm is the first control plane to change anyway.
	if rolling.BrokenReason(m.Node) == "" || m.runsKubeadm {
		return false
	}
	return slices.ContainsFunc(s.machines, func(other *comparedMachine) bool {
		return other != m && (other.runsKubeadm || hasChangesInStage(change.StageRendezvous)(other))
	})
}
