package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/pick"
)

// controlPlanesToAdmit returns the new control planes that a restored cluster would refuse to let join. It omits a
// control plane that already has a Node, because the admission would delete that Node; gen reopen handles this case.
func (s *clusterState) controlPlanesToAdmit() []string {
	return pick.Where(s.Unadmitted, func(name string) bool {
		return !s.allNodes.Has(name) && (len(s.Names) == 0 || slices.Contains(s.Names, name))
	})
}

// admitControlPlanes lets new control planes join a restored cluster. It runs after the existing machines have
// received the addresses of the new ones.
func (c *controlPlaneExecutor) admitControlPlanes(ctx context.Context) error {
	for _, name := range c.controlPlanesToAdmit() {
		if err := c.Admit(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		c.Progressf("  %s: done", name)
	}
	return nil
}
