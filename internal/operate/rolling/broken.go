package rolling

import (
	"context"
	"errors"
	"fmt"

	"muster/internal/base/code"
	"muster/internal/operate/session"
)

// BrokenReason returns what an earlier run has found broken on a machine after its change, or "".
func BrokenReason(n *session.Node) string {
	before, _ := parseBaseline(n) // NewGate reports a damaged one
	return before.Broken
}

// WarnIfBroken writes that into a plan.
func WarnIfBroken(plan *session.Plan, n *session.Node) {
	if why := BrokenReason(n); why != "" {
		plan.Warnings.Add(code.ChangeBrokeNode, n.Name, "an earlier run has left it broken: "+why)
	}
}

// MarkBroken is for a machine that its change has broken. It notes the cause for later runs and for gen status. A machine
// that was not drained is cordoned too, unless no other one could take its pods. A check without a result
// marks nothing as broken: the baseline stays, so the next run checks the machine again.
func (v *NodeUpdate) MarkBroken(ctx context.Context, cause error) error {
	if ctx.Err() != nil || errors.Is(cause, session.ErrNodeGone) || session.IsInconclusive(cause) {
		return cause
	}
	v.baseline.Broken = session.WithoutAdvice(cause)
	cause = fmt.Errorf("%w\n  later runs stop at %s until it works: see docs/patching.md, \"A broken machine\"", cause, v.node.Name)
	if err := v.CheckLease(ctx); err != nil {
		return errors.Join(cause, err)
	}
	if v.RefreshNode(ctx, v.node) != nil { // the name may be another machine's by now
		return cause
	}
	if err := v.saveBaseline(ctx); err != nil || !v.cordonsIfBroken {
		return errors.Join(cause, err)
	}
	return errors.Join(cause, v.drainer.cordon(ctx, v.node))
}

// Recheck fails while a machine at which an earlier run has stopped does not work.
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
