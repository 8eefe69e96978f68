package apply

import (
	"errors"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// planDraft is a plan under construction, together with the cluster state that it is based on. It has no API client,
// so it cannot read or change the cluster.
type planDraft struct {
	*clusterState
	plan *session.Plan
}

// clusterPlanner plans the cluster-wide changes: kubeadm's ConfigMaps, and the add-ons.
type clusterPlanner struct{ *planDraft }

// machinePlanner plans the work of each machine.
type machinePlanner struct{ *planDraft }

// newPlanDraft plans the changes that make a cluster match its spec.
func newPlanDraft(found *clusterState) *planDraft {
	d := &planDraft{found, session.NewPlan(found.Spec.Cluster.Metadata.Name.V, found.version)}
	d.plan.SpecIgnored = d.NoSpec
	d.selectMachines()
	unfinished := pick.Where(d.machines,
		func(m *comparedMachine) bool { return rolling.HasUnfinishedChange(m.Node) || m.updates.interrupted })
	d.machines = append(unfinished, pick.Without(d.machines, unfinished)...)
	if d.NoSpec {
		d.postponeControlPlanes()
		for _, m := range d.machines {
			(&machinePlanner{d}).planMaintenance(m)
		}
		return d
	}
	(&clusterPlanner{d}).compareCluster()
	for _, m := range d.machines {
		(&machinePlanner{d}).planMachine(m)
	}
	for _, name := range d.controlPlanesToAdmit() {
		d.plan.Changes.Add(name, "admit it, because the cluster was restored without it")
	}
	(&clusterPlanner{d}).planPools()
	return d
}

// selectMachines selects the machines that the run may change. The plan explains why any other requested machine is
// skipped.
func (d *planDraft) selectMachines() {
	for _, n := range d.nodeStates {
		rolling.WarnIfBroken(d.plan, n.Node)
		switch m := n.machine; {
		case n.err != nil && n.IsControlPlane && !n.isDeadControlPlane():
			d.plan.Refusals.Addf(code.NeedsAllControlPlanes, n.Name, "all control planes have to take part: %v", n.err)
		case !d.isSelected(n):
		case n.err != nil && rolling.HasUnfinishedChange(n.Node) && !d.onlyUsers && !d.isOtherRunActive:
			d.plan.Refusals.Addf(code.ChangeUnfinished, n.Name, "an earlier run has stopped at this machine: %v; to continue without it, "+
				"pass the names of the other machines", n.err)
		case errors.Is(n.err, errNotInSpec):
			d.plan.NotApplied.Addf(code.NodeNotInSpec, n.Name, "this machine is skipped, because %v", n.err)
		case n.isSkippedForMaintenance() && d.NoSpec:
			d.plan.Assumptions.Addf(code.UnderMaintenance, n.Name, "it may be off, and is skipped, because %v", n.err)
		case n.err != nil && d.NoSpec:
			d.plan.NotApplied.Addf(code.MachineUnavailable, n.Name, "this machine is skipped, because %v", n.err)
		case n.err != nil:
			d.plan.NotApplied.Addf(code.MachineUnavailable, n.Name, "the whole spec, because %v", n.err)
		case m.Plan.Target.Packages.Preinstalled.V && !d.NoSpec &&
			(m.lacksBinaryVersion("kubelet", d.version) || m.lacksBinaryVersion("kubeadm", d.version)):
			advice := "replace the machine, or install kubeadm and the kubelet manually"
			if m.IsControlPlane { // on a replacement machine, kubeadm join would start a kubelet that is newer than its API server
				advice = `upgrade it manually (docs/reference/by-hand.md), because a new control plane keeps the cluster's version`
			}
			d.plan.NotApplied.Addf(code.ImagePreinstalled, m.Name,
				"the whole spec, because with packages.preinstalled %s comes with an image: %s", d.version,
				advice)
		default:
			d.plan.NotApplied.AddMessages(m.Name, m.NotApplied...)
			d.plan.Refusals.AddMessages(m.Name, m.Refusals...)
			d.plan.Warnings.AddMessages(m.Name, m.Warnings...)
			if !m.NeedsReplacement {
				d.machines = append(d.machines, m)
			}
		}
	}
	for _, n := range d.nodeStates {
		isBroken := n.err == nil && d.isSelected(n) && rolling.BrokenReason(n.Node) != ""
		if isBroken && !d.onlyUsers && !slices.Contains(d.machines, n.machine) {
			d.plan.Refusals.Add(code.ChangeBrokeNode, n.Name,
				"it is broken, and this spec cannot be applied to it: replace it, or name the others")
		}
	}
	for _, w := range d.desired {
		switch c := w.Plan.Config; {
		case c.Pool || d.NoSpec || d.allNodes.Has(c.Name):
		case slices.Contains(d.Revoked, c.Name):
			d.plan.Warnings.Addf(code.NodeRevoked, c.Name, "it is not in the cluster, and is revoked: remove it from the spec, or run %s",
				d.Common.Hints.Command("reopen", c.Name))
		default:
			d.plan.Warnings.Add(code.NodeMissing, c.Name,
				"it is not in the cluster: a blank machine joins when it boots with its boot config")
		}
	}
}
