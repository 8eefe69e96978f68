package apply

import (
	"context"
	"fmt"
	"slices"
)

// toAdmit returns the new control planes that a restored cluster would refuse. One that has a Node is left to gen reopen,
// because its admission deletes that.
func (r *run) toAdmit() []string {
	return where(r.Unadmitted, func(name string) bool {
		return !r.hasNode(name) && (len(r.Names) == 0 || slices.Contains(r.Names, name))
	})
}

// admit comes after the other machines have learnt of the new ones.
func (r *run) admit(ctx context.Context) error {
	for _, name := range r.toAdmit() {
		if err := r.Admit(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		r.say("  %s: done", name)
	}
	return nil
}
