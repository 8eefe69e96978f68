package rolling

import (
	"cmp"
	"context"
	"fmt"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
)

// Maintenance is a change that takes two runs. In between, the Node keeps its cordon, its baseline and its eviction
// record, and other runs ignore the last two.

// RefuseStayingPods adds a refusal for the workloads whose pods stay on a drained machine because of their data. Kubernetes
// moves them when the machine has been off for longer than they tolerate, which a reboot does not take.
func (f *Forecast) RefuseStayingPods(ctx context.Context, n *session.Node) error {
	pods, err := ListPodsToEvict(ctx, f.Session, n)
	if err != nil {
		return err
	}
	staying, _, err := f.drainer.partitionStaying(ctx, pick.Where(pods, isLongRunning))
	if err != nil {
		return err
	}
	if err := f.tracker.reader.resolveOwners(ctx, staying...); err != nil {
		return err
	}
	for _, pod := range staying {
		if owner := f.drainer.ownerOf(pod); !f.tracker.isAccepted(owner) {
			f.plan.Refusals.Addf(code.PodsStay, n.Name, "Kubernetes would start %s on another node, without its data, five minutes "+
				"after the machine is off: give it a nodeSelector for %s, or add %s", owner, n.Name, acceptFlag(owner))
		}
	}
	return nil
}

// ExpectHealth takes the place of Begin for a machine that is not Ready, on which nothing can be tested. Unless an
// earlier run has left a baseline, it records that of a healthy machine.
func (v *NodeUpdate) ExpectHealth(ctx context.Context) error {
	if !v.hasProblemBaseline() {
		v.baseline.HasProblemList = true
		v.baseline.PodNetwork = true
		v.baseline.Service = true
		if peers := v.peersOutsideBatch(session.Nodes{v.node}); len(peers) > 0 {
			v.baseline.Peer = peers[0]
		}
	}
	return v.saveBaseline(ctx)
}

// BeginMaintenance marks a drained machine as under maintenance, once the moved pods have passed their probation. Only
// the owners that wait for the machine stay in its eviction record.
func (v *NodeUpdate) BeginMaintenance(ctx context.Context, note string) error {
	waiting, err := v.drainer.workloads.awaitMovedPods(ctx)
	if err != nil {
		return err
	}
	if err := v.CheckLease(ctx); err != nil {
		return err
	}
	if err := v.drainer.workloads.setEvictionAnnotation(ctx, v.node, nil); err != nil {
		return err
	}
	if err := v.drainer.workloads.addToEvictionRecord(ctx, v.node, waiting); err != nil {
		return err
	}
	if err := v.drainer.cordon(ctx, v.node); err != nil {
		return err
	}
	marks := object{rendezvous.MaintenanceAnnotation: note, rendezvous.CordonAnnotation: nil}
	if err := v.API.Patch(ctx, v.node.Path(), object{"metadata": object{"annotations": marks}}); err != nil {
		return err
	}
	for _, owner := range sortedGroups(waiting) {
		v.PrintStep(v.node, "%s lacks pods until the machine is back", owner)
	}
	return v.RefreshNode(ctx, v.node)
}

// awaitMovedPods waits until the new pods of the tracked owners work, and returns the owners that need the drained machine.
func (l *workloadTracker) awaitMovedPods(ctx context.Context) (waiting ownerCounts, err error) {
	err = l.Await(ctx, l.Timeout+l.longestProbation(l.before), func() error {
		waiting = ownerCounts{}
		for _, owner := range sortedGroups(l.before) {
			s, err := l.compare(ctx, owner, l.before[owner])
			switch {
			case err != nil:
				return err
			case l.down[owner], s.missingReady() > 0 && !l.isDegraded(s):
				waiting[owner] = s.before
			case s.now.working < s.expected():
				return s
			}
		}
		return nil
	})
	return waiting, err
}

// AwaitReturn waits until a machine works as before its maintenance. A control plane need not wait for the others,
// which may need it for their quorum.
func (v *NodeUpdate) AwaitReturn(ctx context.Context) error {
	v.isResumed = true
	v.peers = v.peersOutsideBatch(session.Nodes{v.node})
	return v.Await(ctx, v.Timeout, func() error {
		if err := v.RefreshNode(ctx, v.node); err != nil {
			return err
		}
		if !v.node.Object.IsReady() {
			return fmt.Errorf("%s is not Ready: power it on, or see %s", v.node.Name, v.Hints.Command("logs", v.node.Name))
		}
		if _, err := v.Call(ctx, v.node, 0, "true", nil); err != nil { // a Node stays Ready for a while after its machine is off
			return err
		}
		v.node.Kubelet = session.ExtractVersion(v.node.Object.Status.NodeInfo.KubeletVersion)
		if err := v.checkRecovered(ctx); err != nil || !v.node.IsControlPlane {
			return err
		}
		found, err := v.controlPlane.Problems(ctx, session.Nodes{v.node})
		own := pick.Where(found, func(l session.PlanLine) bool { return l.Machine == v.node.Name })
		return cmp.Or(err, session.PlanLines(own).AsError())
	})
}

// EndMaintenance uncordons a machine that has passed AwaitReturn, whoever has cordoned it.
func (v *NodeUpdate) EndMaintenance(ctx context.Context) error {
	if err := v.CheckLease(ctx); err != nil {
		return err
	}
	v.PrintStep(v.node, "uncordon")
	marks := object{rendezvous.MaintenanceAnnotation: nil, rendezvous.CordonAnnotation: nil}
	err := v.API.Patch(ctx, v.node.Path(), object{"metadata": object{"annotations": marks}, "spec": object{"unschedulable": nil}})
	if err != nil {
		return err
	}
	if err := v.RefreshNode(ctx, v.node); err != nil {
		return err
	}
	if err := v.runDeferredChecks(ctx); err != nil {
		return err
	}
	return v.setBaselineAnnotation(ctx, nil)
}
