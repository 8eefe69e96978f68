package rolling

import (
	"context"
	"errors"
	"fmt"

	"muster/internal/base/shell"
	"muster/internal/operate/session"
)

// Reboot reboots the machine, and waits until the Node reports a boot ID other than boot. It returns the results of
// the shell function after_change.
func (v *NodeUpdate) Reboot(ctx context.Context, boot string) (session.CallResults, error) {
	if v.node.IsControlPlane { // check again, because the drain may have taken minutes
		if err := v.controlPlane.AwaitHealth(ctx); err != nil {
			return nil, err
		}
	}
	if err := v.drainer.WithdrawEndpoints(ctx, v.node); err != nil {
		return nil, err
	}
	if err := v.CheckLease(ctx); err != nil {
		return nil, err
	}
	v.PrintStep(v.node, "reboot")
	v.rebooted = true
	if _, err := v.Call(ctx, v.node, v.UnreachableTimeout(), "restart_machine "+shell.Quote(boot), nil); err != nil {
		return nil, err
	}
	restarts := fmt.Errorf("%s has not reported to the API since its reboot", v.node.Name)
	err := v.Await(ctx, v.UnreachableTimeout(), func() error {
		if err := v.RefreshNode(ctx, v.node); err != nil || v.node.Object.Status.NodeInfo.BootID != boot {
			return err
		}
		return restarts
	})
	if errors.Is(err, restarts) {
		return nil, v.MarkBroken(ctx, fmt.Errorf("%w\n  see its console, or run:\n    %s", restarts, v.Hints.Command("status", "-check")))
	}
	if err != nil {
		return nil, err
	}
	// Query the machine directly. Until the pods have started, their status in the API is from the previous boot.
	seen, err := v.Call(ctx, v.node, v.Timeout, "after_change", nil)
	if err != nil {
		return nil, v.MarkBroken(ctx, err)
	}
	return seen, nil
}
