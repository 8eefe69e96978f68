package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/pick"
)

// toAdmit returns the new control planes that a restored cluster would refuse. One that has a Node is left to gen reopen,
// because its admission deletes that.
func (s *clusterState) toAdmit() []string {
	return pick.Where(s.Unadmitted, func(name string) bool {
		return !s.all.Has(name) && (len(s.Names) == 0 || slices.Contains(s.Names, name))
	})
}

// admit comes after the other machines have learnt of the new ones.
func (c *planeChanger) admit(ctx context.Context) error {
	for _, name := range c.toAdmit() {
		if err := c.Admit(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		c.Progressf("  %s: done", name)
	}
	return nil
}
