package generate

import (
	"slices"

	"muster/internal/plan"
)

// alignWithOriginalPlans keeps the plans for the machines of another run, and omits from them what that run has omitted.
// Placeholders have other sizes than secrets, so the platform's limit must not decide again.
func (g *generator) alignWithOriginalPlans(originals []plan.Machine) {
	byDir := map[string]*plan.Machine{}
	for i, m := range originals {
		byDir[m.Folder()] = &originals[i]
	}
	g.Machines = slices.DeleteFunc(g.Machines, func(m plan.Machine) bool { return byDir[m.Folder()] == nil })
	for i, m := range g.Machines {
		original := *byDir[m.Folder()]
		if _, hasRecord := original.WithoutRecord(); !hasRecord {
			m, _ = m.WithoutRecord()
		}
		m = m.WithComments(original.HasComments()).WithSameFetchAs(original, g.Cluster)
		m.Config.UserDataLimit = 0
		g.Machines[i] = m
	}
}
