package status

import (
	"maps"
	"slices"

	"muster/internal/base/code"
)

func (v ClusterView) isUnderMaintenance(name string) bool { return v.Marks[name].Maintenance != "" }

// maintenanceNotes returns a note for each machine under maintenance.
func (v ClusterView) maintenanceNotes() (notes []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.Marks)) {
		if v.isUnderMaintenance(name) {
			text := "under maintenance " + v.Marks[name].Maintenance + "; " + v.Hints.Quoted("uncordon", name) + " brings it back"
			notes = append(notes, Problem{name, code.UnderMaintenance, text})
		}
	}
	return notes
}

// withoutMaintenance drops the problems of the machines under maintenance, which gen uncordon checks. It also drops the
// problem that no node takes pods, which the plan of gen drain has announced.
func (v ClusterView) withoutMaintenance(problems []Problem) []Problem {
	return slices.DeleteFunc(problems, func(p Problem) bool {
		return v.isUnderMaintenance(p.Machine) || (p.Code == code.AllNodesCordoned && len(v.maintenanceNotes()) > 0)
	})
}

// remarksWithMaintenance returns the notes for the table of machines.
func (v ClusterView) remarksWithMaintenance() map[string]string {
	remarks := map[string]string{}
	maps.Copy(remarks, v.Remarks)
	for _, note := range v.maintenanceNotes() {
		remarks[note.Machine] = "under maintenance"
	}
	return remarks
}
