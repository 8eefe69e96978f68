package diff

import (
	"maps"
	"slices"

	"muster/internal/base/hint"
	"muster/internal/outdir"
	"muster/internal/plan"
)

// RemovedMachines returns the nodes and pools that the folder dir has and the spec has no more, with what to do about each. Their
// credentials stay valid when gen removes their boot configs.
func RemovedMachines(dir string, written outdir.Manifest, machines []plan.Machine, hints hint.Formatter) []Machine {
	c := newComparison(dir, nil, machines, written, hints)
	c.recordRemovedMachines(c.change.replacesAllControlPlanes())
	return c.report.Machines
}

func (c *comparison) recordRemovedMachines(abandoned bool) {
	for _, folder := range slices.Sorted(maps.Keys(c.known)) {
		if folder != "" && !c.planned[folder] { // "" has the files of no machine
			c.mean(folder, Gone, c.gone(folder, abandoned))
		}
	}
}
