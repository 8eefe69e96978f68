package generate

import (
	"slices"

	"muster/internal/plan"
)

// alignWithOriginalPlans makes the redacted plans match the plans of an unredacted run: they cover the same machines,
// and omit the same comments, files and records. The platform's size limit is not applied again, because placeholders
// and secrets differ in size.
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
