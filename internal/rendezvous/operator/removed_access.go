package operator

import (
	"context"

	"muster/internal/rendezvous"
)

// RemovedAccess reads which access gen apply has removed.
func (p *ControlPlane) RemovedAccess(ctx context.Context) (rendezvous.RemovedAccess, error) {
	removed, err := p.Cluster.RemovedAccess(ctx)
	return removed, p.wrapUnavailable(err)
}
