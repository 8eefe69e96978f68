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
type Gate struct{ visits map[*session.Node]*NodeUpdate }

// NewGate reads the baselines that earlier runs have left.
func NewGate(drainer *Drainer) (*Gate, error) {
	g := &Gate{map[*session.Node]*NodeUpdate{}}
	for _, n := range drainer.Nodes() {
		before, err := baselineOf(n)
		if err != nil {
			return nil, err
		}
		g.visits[n] = &NodeUpdate{Session: drainer.Session, plane: drainer.plane, drainer: drainer, node: n, before: before}
	}
	return g, nil
}

// At returns the visit of a machine.
func (g *Gate) At(n session.Machine) *NodeUpdate { return g.visits[n.AsNode()] }

// NodeUpdate is one machine's way through a change: Begin, and then End, GiveUp, UncordonIfHealthy or Hold.
type NodeUpdate struct {
	*session.Session
	plane   *ControlPlane
	drainer *Drainer
	node    *session.Node
	before  baseline
	// inherited is true if an earlier run has taken the baseline, and leftCordoned if it has not uncordoned the machine.
	inherited, leftCordoned   bool
	rebooted, cordonsIfBroken bool
	// needsUncordon is true if a DaemonSet's pod can only be judged after the uncordon.
	needsUncordon bool
	// wasFull is true if the node had no room for a test pod when the visit began.
	wasFull bool
	// peers are the other nodes with which the pod network can be tested.
	peers []string
}

// Around changes a machine while the control plane is healthy, and waits until all that worked before works again.
func (v *NodeUpdate) Around(ctx context.Context, mayCutPods bool, do func() error) error {
	if err := v.Begin(ctx, session.Nodes{v.node}, mayCutPods); err != nil {
		return err
	}
	if err := v.CompleteBaseline(ctx); err != nil {
		return errors.Join(err, v.dropBaseline(ctx))
	}
	err := do()
	if session.IsUndone(err) {
		return errors.Join(err, v.dropBaseline(ctx))
	}
	if err != nil {
		return err
	}
	return v.End(ctx)
}

// Begin notes what works on the machine. batch has all that change with it.
func (v *NodeUpdate) Begin(ctx context.Context, batch session.Nodes, mayCutPods bool) error {
	if err := v.Refresh(ctx, v.node); err != nil {
		return err
	}
	if v.node.IsControlPlane { // another one may have failed since the last gate
		if err := v.plane.AwaitHealth(ctx); err != nil {
			return fmt.Errorf("it is not changed, because the control plane is not healthy: %w", err)
		}
	}
	v.inherited = IsUnfinished(v.node)
	v.leftCordoned = IsCordoned(v.node)
	v.cordonsIfBroken = mayCutPods && len(Alternatives(pick.Without(v.Nodes(), batch), v.node, nil)) > 0
	return v.takeBaseline(ctx, batch, mayCutPods)
}

// End waits until the machine and the control plane are as healthy as before.
func (v *NodeUpdate) End(ctx context.Context) error {
	if err := v.awaitReturn(ctx); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", v.MarkBroken(ctx, err))
	}
	if err := v.plane.AwaitHealth(ctx); err != nil {
		if v.node.IsControlPlane && v.plane.hasOwnProblem(ctx, v.node) {
			err = v.MarkBroken(ctx, err)
		}
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	if err := v.awaitDaemonsUncordoned(ctx); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	v.SayStep(v.node, "done")
	v.before.Broken = ""
	return v.markNode(ctx, nil)
}

func (v *NodeUpdate) awaitReturn(ctx context.Context) error {
	v.plane.recall(v.node)
	return v.Await(ctx, v.Timeout, func() error { return v.isBack(ctx) })
}

func (v *NodeUpdate) isBack(ctx context.Context) error {
	if err := v.Refresh(ctx, v.node); err != nil {
		return err
	}
	if !v.node.Object.Ready() || session.VersionIn(v.node.Object.Status.NodeInfo.KubeletVersion) != v.node.Kubelet {
		return fmt.Errorf("%s is not Ready with the kubelet %s", v.node.Name, v.node.Kubelet)
	}
	if err := v.unlessPodsWait(ctx, v.hasNoNewProblem(ctx)); err != nil {
		return err
	}
	if v.rebooted || v.inherited { // no confirmation of a job has seen it in this state
		return v.hasItsBaseline(ctx)
	}
	if err := v.hasItsMounts(ctx); err != nil {
		return err
	}
	return v.unlessPodsWait(ctx, v.hasItsDaemons(ctx))
}

// unlessPodsWait postpones the failure of a DaemonSet while gen's cordon keeps pods off the node. The DaemonSet may be
// waiting for one of them, as an agent waits for its server with a local volume.
func (v *NodeUpdate) unlessPodsWait(ctx context.Context, failure error) error {
	if failure == nil || session.IsUnknown(failure) || v.Refresh(ctx, v.node) != nil || !IsCordoned(v.node) {
		return failure
	}
	pending, err := kubeapi.List[kubeapi.Pod](ctx, v.API, "/api/v1/pods?"+withoutNode)
	if !slices.ContainsFunc(pending, func(p kubeapi.Pod) bool { return p.Fits(v.node.Object) }) {
		return errors.Join(failure, err)
	}
	v.needsUncordon = true
	return nil
}

// awaitDaemonsUncordoned makes up for the checks that unlessPodsWait has postponed.
func (v *NodeUpdate) awaitDaemonsUncordoned(ctx context.Context) error {
	if !v.needsUncordon {
		return nil
	}
	v.needsUncordon = false
	if err := v.drainer.Uncordon(ctx, v.node); err != nil {
		return err
	}
	err := v.Await(ctx, v.Timeout, func() error { return cmp.Or(v.hasItsDaemons(ctx), v.hasNoNewProblem(ctx)) })
	if err != nil {
		v.cordonsIfBroken = true
		return v.MarkBroken(ctx, err)
	}
	return nil
}

// GiveUp is for a machine that is as this run has found it.
func (v *NodeUpdate) GiveUp(ctx context.Context) error {
	if v.leftCordoned {
		return v.UncordonIfHealthy(ctx, false)
	}
	return errors.Join(v.dropBaseline(ctx), v.drainer.Uncordon(ctx, v.node))
}

// UncordonIfHealthy is for a machine that may have a part of a change, which no undo rules out. If it is known to have one,
// the next run begins with it in any case.
func (v *NodeUpdate) UncordonIfHealthy(ctx context.Context, hasPart bool) error {
	if err := v.Await(ctx, v.Timeout, func() error { return v.hasItsBaseline(ctx) }); err != nil {
		return fmt.Errorf("it is not uncordoned, because gen has not seen it work as before: %w", v.MarkBroken(ctx, err))
	}
	if err := v.awaitDaemonsUncordoned(ctx); err != nil {
		return err
	}
	switch {
	case v.before.Broken != "": // only End shows that it is mended
		return nil
	case hasPart:
		return v.drainer.Uncordon(ctx, v.node)
	}
	return errors.Join(v.dropBaseline(ctx), v.drainer.Uncordon(ctx, v.node))
}

// dropBaseline is for a machine that has not changed. The baseline of an earlier run stays.
func (v *NodeUpdate) dropBaseline(ctx context.Context) error {
	if v.inherited {
		return nil
	}
	return v.markNode(ctx, nil)
}
