package diff

import (
	"maps"
	"slices"

	"muster/internal/base/hint"
	"muster/internal/outdir"
	"muster/internal/plan"
)

// RemovedMachines returns the nodes and pools that are in the output directory but no longer in the spec, with advice
// for each. Their credentials remain valid after gen deletes their boot configs.
func RemovedMachines(dir string, written outdir.Manifest, machines []plan.Machine, hints hint.Formatter) []Machine {
	c := newComparison(dir, nil, machines, written, hints)
	c.recordRemovedMachines(c.change.replacesAllControlPlanes())
	return c.report.Machines
}

func (c *comparison) recordRemovedMachines(abandoned bool) {
	for _, folder := range slices.Sorted(maps.Keys(c.known)) {
		if folder != "" && !c.planned[folder] { // the key "" holds the files that belong to no machine
			c.mean(folder, Gone, c.gone(folder, abandoned))
		}
	}
}
