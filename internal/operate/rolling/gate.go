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

// Gate has a Visit for each Node of a session.
type Gate struct{ updates map[*session.Node]*NodeUpdate }

// NewGate reads the baselines that earlier runs have left.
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

// UpdateFor returns the visit of a machine.
func (g *Gate) UpdateFor(n session.Machine) *NodeUpdate { return g.updates[n.AsNode()] }

// NodeUpdate is one machine's way through a change: Begin, and then End, Abort, UncordonIfHealthy or Hold.
type NodeUpdate struct {
	*session.Session
	controlPlane *ControlPlane
	drainer      *Drainer
	node         *session.Node
	baseline     nodeBaseline
	// isResumed is true if an earlier run has taken the baseline, and leftCordoned if it has not uncordoned the machine.
	isResumed, leftCordoned   bool
	rebooted, cordonsIfBroken bool
	// hasDeferredChecks is true if a DaemonSet's pod can only be judged after the uncordon.
	hasDeferredChecks bool
	// wasFull is true if the node had no room for a test pod when the visit began.
	wasFull bool
	// peers are the other nodes with which the pod network can be tested.
	peers []string
}

// RunChange changes a machine while the control plane is healthy, and waits until all that worked before works again.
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

// Begin notes what works on the machine. batch has all that change with it.
func (v *NodeUpdate) Begin(ctx context.Context, batch session.Nodes, mayCutPods bool) error {
	if err := v.RefreshNode(ctx, v.node); err != nil {
		return err
	}
	if v.node.IsControlPlane { // another one may have failed since the last gate
		if err := v.controlPlane.AwaitHealth(ctx); err != nil {
			return fmt.Errorf("it is not changed, because the control plane is not healthy: %w", err)
		}
	}
	v.isResumed = HasUnfinishedChange(v.node)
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
	if v.rebooted || v.isResumed { // no confirmation of a job has seen it in this state
		return v.checkBaseline(ctx)
	}
	if err := v.checkMounts(ctx); err != nil {
		return err
	}
	return v.deferIfPodsPending(ctx, v.checkDaemonSetPods(ctx))
}

// deferIfPodsPending postpones the failure of a DaemonSet while gen's cordon keeps pods off the node. The DaemonSet may be
// waiting for one of them, as an agent waits for its server with a local volume.
func (v *NodeUpdate) deferIfPodsPending(ctx context.Context, failure error) error {
	if failure == nil || session.IsInconclusive(failure) || v.RefreshNode(ctx, v.node) != nil || !IsCordonedByGen(v.node) {
		return failure
	}
	pending, err := kubeapi.List[kubeapi.Pod](ctx, v.API, "/api/v1/pods?"+unscheduledPodsQuery)
	if !slices.ContainsFunc(pending, func(p kubeapi.Pod) bool { return p.CanRunOn(v.node.Object) }) {
		return errors.Join(failure, err)
	}
	v.hasDeferredChecks = true
	return nil
}

// runDeferredChecks makes up for the checks that deferIfPodsPending has postponed.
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

// Abort is for a machine that is as this run has found it.
func (v *NodeUpdate) Abort(ctx context.Context) error {
	if v.leftCordoned {
		return v.UncordonIfHealthy(ctx, false)
	}
	return errors.Join(v.removeBaseline(ctx), v.drainer.Uncordon(ctx, v.node))
}

// UncordonIfHealthy is for a machine that may have a part of a change, which no undo rules out. If it is known to have one,
// the next run begins with it in any case.
func (v *NodeUpdate) UncordonIfHealthy(ctx context.Context, isPartlyChanged bool) error {
	if err := v.Await(ctx, v.Timeout, func() error { return v.checkBaseline(ctx) }); err != nil {
		return fmt.Errorf("it is not uncordoned, because gen has not seen it work as before: %w", v.MarkBroken(ctx, err))
	}
	if err := v.runDeferredChecks(ctx); err != nil {
		return err
	}
	switch {
	case v.baseline.Broken != "": // only End shows that it is mended
		return nil
	case isPartlyChanged:
		return v.drainer.Uncordon(ctx, v.node)
	}
	return errors.Join(v.removeBaseline(ctx), v.drainer.Uncordon(ctx, v.node))
}

// removeBaseline is for a machine that has not changed. The baseline of an earlier run stays.
func (v *NodeUpdate) removeBaseline(ctx context.Context) error {
	if v.isResumed {
		return nil
	}
	return v.setBaselineAnnotation(ctx, nil)
}
