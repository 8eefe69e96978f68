package apply

import (
	"context"
	"slices"

	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/internal/rendezvous"
)

// hasOldBootDigest reports whether gen status lists the machine as having booted with an outdated boot config.
func (r *runRequest) hasOldBootDigest(m *comparedMachine) bool {
	noted := m.Object.Metadata.Annotations[rendezvous.BootConfigAnnotation]
	if noted == "" {
		return plan.WritesRecordAtFirstBoot(r.Spec.Cluster, m.Plan.Target)
	}
	return noted != rendezvous.BootConfigApplied && noted != m.Plan.BootDigest(r.Spec.Cluster)
}

// planBootAnnotation plans to update the outdated boot annotation of a Node, if the plan has no other change for that
// machine. This happens after a restore has brought back the machine's old Node.
func (p *machinePlanner) planBootAnnotation(m *comparedMachine) {
	isAbout := func(line session.PlanLine) bool { return line.Machine == m.Name }
	if p.hasOldBootDigest(m) && !slices.ContainsFunc(p.plan.Changes, isAbout) {
		p.plan.Changes.Add(m.Name, "note on its Node that it has caught up with the spec since its first boot")
	}
}

func (c *machineExecutor) markBootConfigApplied(ctx context.Context, m *comparedMachine) error {
	if err := c.RefreshNode(ctx, m.Node); err != nil {
		return err
	}
	applied := object{rendezvous.BootConfigAnnotation: rendezvous.BootConfigApplied}
	return c.API.Patch(ctx, m.Path(), object{"metadata": object{"annotations": applied}})
}
