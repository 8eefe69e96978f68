package apply

import (
	"context"
	"slices"

	"muster/internal/rendezvous"
)

// hasOldBootDigest reports whether gen status names the machine for its boot config.
func (r *run) hasOldBootDigest(m *machine) bool {
	noted := m.node.Metadata.Annotations[rendezvous.BootAnnotation]
	return noted != "" && noted != m.Plan.BootDigest(r.Spec.Cluster)
}

// decideBootDigest gives the plan a change if it has none for the machine, as after a restore of its old Node.
func (r *run) decideBootDigest(m *machine) {
	isAbout := func(line Line) bool { return line.Machine == m.name }
	if r.hasOldBootDigest(m) && !slices.ContainsFunc(r.plan.Changes, isAbout) {
		r.plan.Changes.add(m.name, "note on its Node that it has caught up with the spec since its first boot")
	}
}

func (r *run) dropBootDigest(ctx context.Context, m *machine) error {
	if err := r.refresh(ctx, m); err != nil {
		return err
	}
	return r.api.Patch(ctx, m.path(), object{"metadata": object{"annotations": object{rendezvous.BootAnnotation: nil}}})
}
