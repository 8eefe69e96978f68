package history

import (
	"fmt"
	"slices"
	"strings"
)

// RealSteps is the length of the histories that run on real clusters.
const RealSteps = 6

// RealSeeds returns the seeds of these histories: two that always run, and two from first on. Few seeds run on real
// clusters, so the two are the lowest with which the four have every operation between them.
func RealSeeds(first uint64) []uint64 {
	always := []uint64{3, 42}
	wanted := []string{"interrupt", "upgrade after restore", "add control plane", "replace control plane", "remove control plane",
		"dead true", "dead false", "upgrade of three control planes"}
	for _, operation := range often {
		wanted = append(wanted, string(operation))
	}
	for _, seed := range always {
		has := eventsOf(seed)
		wanted = slices.DeleteFunc(wanted, func(event string) bool { return has[event] })
	}
	var tried []map[string]bool
	for seed := first; seed < first+1000; seed++ {
		has := eventsOf(seed)
		for i, other := range tried {
			if !slices.ContainsFunc(wanted, func(event string) bool { return !has[event] && !other[event] }) {
				return append(always, first+uint64(i), seed)
			}
		}
		tried = append(tried, has)
	}
	panic(fmt.Sprintf("no two seeds from %d on have all of %q", first, wanted))
}

// eventsOf returns what happens in the history of a seed.
func eventsOf(seed uint64) map[string]bool {
	has := map[string]bool{}
	for _, step := range New(seed, RealSteps).Steps {
		name := string(step.Operation)
		if strings.HasPrefix(step.Node, "cp") {
			name += " control plane"
		}
		has[name] = true
		if step.Operation == Remove || step.Operation == Replace {
			has[fmt.Sprint("dead ", step.Dead)] = true
		}
		if step.StopAt > 0 {
			has["interrupt"] = true
		}
		if step.Operation == Upgrade && len(step.Spec.Planes) == 3 {
			has["upgrade of three control planes"] = true
		}
		if step.Operation == Upgrade && has[string(Restore)] {
			has["upgrade after restore"] = true
		}
	}
	return has
}
