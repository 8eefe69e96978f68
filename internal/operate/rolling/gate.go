package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// Gate checks that each changed machine works as well as before its change. It holds a NodeUpdate for each Node of the
// session.
type Gate struct{ updates map[*session.Node]*NodeUpdate }

// NewGate returns a Gate with the baselines that earlier runs have left on the Nodes.
func NewGate(drainer *Drainer) (*Gate, error) {
	g := &Gate{map[*session.Node]*NodeUpdate{}}
	for _, n := range drainer.Nodes() {
		before, err := parseBaseline(n)
		if err != nil {
			return nil, err
		}
		g.updates[n] = &NodeUpdate{Session: drainer.Session, controlPlane: drainer.controlPlane, drainer: drainer, node: n,
			baseline: before}
	}
	return g, nil
}

// UpdateFor returns the NodeUpdate of a machine.
func (g *Gate) UpdateFor(n session.Machine) *NodeUpdate { return g.updates[n.AsNode()] }

// NodeUpdate tracks one machine through a change. Call Begin first, and finish with End, Abort, UncordonIfHealthy or
// MarkBroken.
type NodeUpdate struct {
	*session.Session
	controlPlane *ControlPlane
	drainer      *Drainer
	node         *session.Node
	baseline     nodeBaseline
	// isResumed is true if an earlier run has recorded the baseline. leftCordoned is true if an earlier run has left
	// the machine cordoned.
	isResumed, leftCordoned   bool
	rebooted, cordonsIfBroken bool
	// hasDeferredChecks is true if a failed check of DaemonSets or health must be repeated after the uncordon.
	hasDeferredChecks bool
	// wasFull is true if the node had no room for a test pod when the update began.
	wasFull bool
	// peers are the other nodes with which the pod network can be tested.
	peers []string
}

// RunChange records the machine's baseline, calls do, and waits until the baseline works again. A control plane is
// changed only after ControlPlane.AwaitHealth has succeeded.
func (v *NodeUpdate) RunChange(ctx context.Context, mayCutPods bool, do func() error) error {
	if err := v.Begin(ctx, session.Nodes{v.node}, mayCutPods); err != nil {
		return err
	}
	if err := v.CompleteBaseline(ctx); err != nil {
		return errors.Join(err, v.removeBaseline(ctx))
	}
	err := do()
	if session.IsRolledBack(err) {
		return errors.Join(err, v.removeBaseline(ctx))
	}
	if err != nil {
		return err
	}
	return v.End(ctx)
}

// Begin records the machine's baseline. batch lists all machines that change at the same time.
func (v *NodeUpdate) Begin(ctx context.Context, batch session.Nodes, mayCutPods bool) error {
	if err := v.RefreshNode(ctx, v.node); err != nil {
		return err
	}
	if v.node.IsControlPlane { // another control plane may have failed since the last check
		if err := v.controlPlane.AwaitHealth(ctx); err != nil {
			return fmt.Errorf("it is not changed, because the control plane is not healthy: %w", err)
		}
	}
	v.isResumed = HasUnfinishedChange(v.node) || v.node.IsUnderMaintenance()
	v.leftCordoned = IsCordonedByGen(v.node)
	v.cordonsIfBroken = mayCutPods && len(AlternativeNodes(pick.Without(v.Nodes(), batch), v.node, nil)) > 0
	return v.takeBaseline(ctx, batch, mayCutPods)
}

// End waits until the machine and the control plane are as healthy as before.
func (v *NodeUpdate) End(ctx context.Context) error {
	if err := v.awaitRecovery(ctx); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", v.MarkBroken(ctx, err))
	}
	if err := v.controlPlane.AwaitHealth(ctx); err != nil {
		if v.node.IsControlPlane && v.controlPlane.isUnhealthy(ctx, v.node) {
			err = v.MarkBroken(ctx, err)
		}
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	if err := v.runDeferredChecks(ctx); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	v.PrintStep(v.node, "done")
	v.baseline.Broken = ""
	if v.node.IsUnderMaintenance() { // gen uncordon needs the baseline
		return v.saveBaseline(ctx)
	}
	return v.setBaselineAnnotation(ctx, nil)
}

func (v *NodeUpdate) awaitRecovery(ctx context.Context) error {
	v.controlPlane.stopIgnoringHealth(v.node)
	return v.Await(ctx, v.Timeout, func() error { return v.checkRecovered(ctx) })
}

func (v *NodeUpdate) checkRecovered(ctx context.Context) error {
	if err := v.RefreshNode(ctx, v.node); err != nil {
		return err
	}
	if !v.node.Object.IsReady() || session.ExtractVersion(v.node.Object.Status.NodeInfo.KubeletVersion) != v.node.Kubelet {
		return fmt.Errorf("%s is not Ready with the kubelet %s", v.node.Name, v.node.Kubelet)
	}
	if err := v.deferIfPodsPending(ctx, v.checkNoNewProblem(ctx)); err != nil {
		return err
	}
	if v.rebooted || v.isResumed { // the check before a job's confirmation has not covered this state, so check the whole baseline
		return v.checkBaseline(ctx)
	}
	if err := v.checkMounts(ctx); err != nil {
		return err
	}
	return v.deferIfPodsPending(ctx, v.checkDaemonSetPods(ctx))
}

// deferIfPodsPending postpones a failure while gen's cordon may keep Pending pods off the node. A failing DaemonSet
// pod may be waiting for such a pod, as an agent waits for a server that has a local volume. runDeferredChecks repeats
// the checks later.
func (v *NodeUpdate) deferIfPodsPending(ctx context.Context, failure error) error {
	if failure == nil || session.IsInconclusive(failure) || v.RefreshNode(ctx, v.node) != nil {
		return failure
	}
	if !IsCordonedByGen(v.node) && !v.node.IsUnderMaintenance() {
		return failure
	}
	pending, err := kubeapi.List[kubeapi.Pod](ctx, v.API, "/api/v1/pods?"+unscheduledPodsQuery)
	if !slices.ContainsFunc(pending, func(p kubeapi.Pod) bool { return p.CanRunOn(v.node.Object) }) {
		return errors.Join(failure, err)
	}
	v.hasDeferredChecks = true
	return nil
}

// runDeferredChecks uncordons the node, and repeats the checks that deferIfPodsPending has postponed. If they fail,
// the machine is marked broken.
func (v *NodeUpdate) runDeferredChecks(ctx context.Context) error {
	if !v.hasDeferredChecks {
		return nil
	}
	v.hasDeferredChecks = false
	if err := v.drainer.Uncordon(ctx, v.node); err != nil {
		return err
	}
	err := v.Await(ctx, v.Timeout, func() error { return cmp.Or(v.checkDaemonSetPods(ctx), v.checkNoNewProblem(ctx)) })
	if err != nil {
		v.cordonsIfBroken = true
		return v.MarkBroken(ctx, err)
	}
	return nil
}

// Abort ends the update of a machine that this run has not changed. A machine that an earlier run has left cordoned is
// uncordoned only if it is healthy.
func (v *NodeUpdate) Abort(ctx context.Context) error {
	if v.leftCordoned {
		return v.UncordonIfHealthy(ctx, false)
	}
	return errors.Join(v.removeBaseline(ctx), v.drainer.Uncordon(ctx, v.node))
}

// UncordonIfHealthy ends an update after which the machine may be partly changed. If the baseline no longer works, the
// machine is marked broken. Otherwise it is uncordoned, unless it was already marked broken. With isPartlyChanged, the
// baseline annotation stays, so that the next run starts with this machine.
func (v *NodeUpdate) UncordonIfHealthy(ctx context.Context, isPartlyChanged bool) error {
	if err := v.Await(ctx, v.Timeout, func() error { return v.checkBaseline(ctx) }); err != nil {
		return fmt.Errorf("it is not uncordoned, because gen has not seen it work as before: %w", v.MarkBroken(ctx, err))
	}
	if err := v.runDeferredChecks(ctx); err != nil {
		return err
	}
	switch {
	case v.baseline.Broken != "": // only End clears the broken mark
		return nil
	case isPartlyChanged:
		return v.drainer.Uncordon(ctx, v.node)
	}
	return errors.Join(v.removeBaseline(ctx), v.drainer.Uncordon(ctx, v.node))
}

// removeBaseline removes the baseline annotation from a machine that has not changed. A baseline from an earlier run
// is kept.
func (v *NodeUpdate) removeBaseline(ctx context.Context) error {
	if v.isResumed {
		return nil
	}
	return v.setBaselineAnnotation(ctx, nil)
}
