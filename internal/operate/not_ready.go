package operate

import (
	"context"
	"slices"
	"time"

	"muster/internal/rendezvous"
)

// ReopenWhenNotReady is Reopen without force. It gives Kubernetes the time that it needs to notice that a machine is off,
// which is 50 seconds at most by default. It calls waits before it waits.
func (c *Cluster) ReopenWhenNotReady(ctx context.Context, argument string, waits func(limit time.Duration)) (NodeOrPool, error) {
	meant, _, err := c.lookUpNodeOrPool(ctx, argument)
	if err != nil {
		return meant, err
	}
	isReady := func(h rendezvous.Health) bool { return !meant.IsPool && h.Ready[meant.Name] }
	limit := 35 * PollInterval
	end := time.Now().Add(limit)
	for tries := 0; ; tries++ {
		isLate := time.Now().After(end)
		if isLate || !slices.ContainsFunc(c.Look(ctx).ControlPlanes, isReady) {
			_, err := c.Reopen(ctx, argument, false)
			if isLate || err == nil || rendezvous.CodeOf(err) != rendezvous.CodeWaiting {
				return meant, err
			}
		}
		if tries == 0 {
			waits(limit)
		}
		select {
		case <-ctx.Done():
			return meant, ctx.Err()
		case <-time.After(PollInterval):
		}
	}
}
