package generate

import (
	"muster/internal/base/problem"
)

// maxNodes is the number of nodes in the largest cluster that Kubernetes supports.
const maxNodes = 5000

// refuseTooManyNodes adds an error and returns true if the spec exceeds maxNodes. It runs before validation, which
// would take minutes and gigabytes for such a spec.
//
// Control planes and workers are counted separately, because Kubernetes' scalability tests have their control planes
// in addition to maxNodes workers. A pool counts as one node, because it has one boot config, and not all pools need
// to be full at the same time.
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

// totalCopySizeThreshold is a size in bytes. gen prints a notice if the copies of one file in all boot configs add up
// to this size.
const totalCopySizeThreshold = 1 << 30

// reportLargeFileCopies adds a notice for each user file whose copies in all boot configs reach
// totalCopySizeThreshold.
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
