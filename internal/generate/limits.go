package generate

import (
	"muster/internal/base/problem"
)

// maxNodes is the size of the largest cluster that Kubernetes supports.
const maxNodes = 5000

// refuseTooManyNodes reports whether the run has to end. It comes before the rules, which would take minutes and gigabytes.
// Each role counts by itself, because Kubernetes' own tests of that size have their control planes on top. A pool counts
// as one, because it has one boot config, and several pools need not be full at once.
func (g *generator) refuseTooManyNodes() bool {
	s := &g.Cluster.Spec
	controlPlanes := len(g.Cluster.ControlPlanes())
	all := len(s.Nodes.Items) + len(s.Pools.Items)
	if max(controlPlanes, all-controlPlanes) <= maxNodes {
		return false
	}
	return g.problems.ProgramErrorf(s.Nodes.At.Or(s.Pools.At), "split the cluster, or use a pool for machines that come and go",
		"the spec has %d nodes and pools, and Kubernetes supports %d workers", all, maxNodes)
}

// totalCopySizeThreshold is the size in bytes of all copies of one file from which people hear of it.
const totalCopySizeThreshold = 1 << 30

// reportLargeFileCopies names the spec's files that are large, and in many boot configs.
func (g *generator) reportLargeFileCopies() {
	type file struct {
		at   problem.At
		path string
		size int
	}
	copies := map[file]int{}
	for i := range g.Machines {
		for _, f := range g.Machines[i].Config.Files {
			if f.Source != "" {
				copies[file{f.At, f.Path, len(f.Contents)}]++
			}
		}
	}
	for f, n := range copies {
		if size := int64(n) * int64(f.size); size >= totalCopySizeThreshold {
			g.problems.Noticef(f.at, "%d boot configs have a copy of %s, %d MiB in all, which takes time, memory and disk: "+
				"let the machines fetch it from a URL (source with sha256)", n, f.path, size>>20)
		}
	}
}
