package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/pick"
)

// controlPlanesToAdmit returns the new control planes that a restored cluster would refuse. One that has a Node is left to gen reopen,
// because its admission deletes that.
func (s *clusterState) controlPlanesToAdmit() []string {
	return pick.Where(s.Unadmitted, func(name string) bool {
		return !s.allNodes.Has(name) && (len(s.Names) == 0 || slices.Contains(s.Names, name))
	})
}

// admitControlPlanes comes after the other machines have learnt of the new ones.
func (c *controlPlaneExecutor) admitControlPlanes(ctx context.Context) error {
	for _, name := range c.controlPlanesToAdmit() {
		if err := c.Admit(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		c.Progressf("  %s: done", name)
	}
	return nil
}
