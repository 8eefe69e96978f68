package operate

import (
	"context"
	"slices"
	"time"

	"muster/internal/rendezvous"
)

// AwaitNotReady gives Kubernetes the time that it needs to notice that a machine is off, which is 50 seconds at most by
// default. It calls waits before it waits. A node that stays Ready is no error, because Reopen refuses it.
func (c *Cluster) AwaitNotReady(ctx context.Context, argument string, waits func(limit time.Duration)) error {
	meant, _, err := c.find(ctx, argument)
	if err != nil || meant.Pool {
		return err
	}
	isReady := func() bool {
		return slices.ContainsFunc(c.Look(ctx).ControlPlanes, func(h rendezvous.Health) bool { return h.Ready[meant.Name] })
	}
	if !isReady() {
		return nil
	}
	limit := 35 * AskEvery
	waits(limit)
	for end := time.Now().Add(limit); time.Now().Before(end) && isReady(); {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(AskEvery):
		}
	}
	return nil
}
