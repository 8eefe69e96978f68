package rolling

import (
	"context"
	"errors"
	"fmt"

	"muster/internal/base/code"
	"muster/internal/operate/session"
)

// BrokenReason returns why an earlier run has marked the machine as broken, or "". The mark stops no run while the
// machine is under maintenance.
func BrokenReason(n *session.Node) string {
	if n.IsUnderMaintenance() {
		return ""
	}
	before, _ := parseBaseline(n) // NewGate reports an annotation that cannot be parsed
	return before.Broken
}

// WarnIfBroken adds a warning to the plan if an earlier run has marked the machine as broken.
func WarnIfBroken(plan *session.Plan, n *session.Node) {
	if why := BrokenReason(n); why != "" {
		plan.Warnings.Add(code.ChangeBrokeNode, n.Name, "an earlier run has left it broken: "+why)
	}
}

// MarkBroken records on the Node that the change has broken the machine, for later runs and for gen status. It also
// cordons the Node if the change could disrupt pods and another node can take them. An inconclusive check or an
// interrupted run does not mark the machine. In that case the baseline stays, so the next run checks the machine
// again. The returned error wraps cause.
func (v *NodeUpdate) MarkBroken(ctx context.Context, cause error) error {
	if ctx.Err() != nil || errors.Is(cause, session.ErrNodeGone) || session.IsInconclusive(cause) {
		return cause
	}
	v.baseline.Broken = session.WithoutAdvice(cause)
	cause = fmt.Errorf("%w\n  later runs stop at %s until it works: see docs/operate/patching.md, \"A broken machine\"", cause, v.node.Name)
	if err := v.CheckLease(ctx); err != nil {
		return errors.Join(cause, err)
	}
	if v.RefreshNode(ctx, v.node) != nil { // the Node may be gone, or belong to another machine by now
		return cause
	}
	if err := v.saveBaseline(ctx); err != nil || !v.cordonsIfBroken {
		return errors.Join(cause, err)
	}
	return errors.Join(cause, v.drainer.cordon(ctx, v.node))
}

// Recheck checks a machine at which an earlier run has stopped. It returns an error if the machine still does not meet
// its baseline.
func (v *NodeUpdate) Recheck(ctx context.Context) error {
	v.isResumed = true
	v.peers = v.peersOutsideBatch(session.Nodes{v.node})
	if err := v.awaitRecovery(ctx); err != nil {
		return fmt.Errorf("it does not work yet, so no other machine changes: %w\n  a run that names only %s can fix it",
			err, v.node.Name)
	}
	if err := v.controlPlane.AwaitHealth(ctx); err != nil {
		return err
	}
	return v.runDeferredChecks(ctx)
}
