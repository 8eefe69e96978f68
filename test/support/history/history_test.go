package history

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
)

// Few seeds run on real clusters, so these have to have everything between them.
func TestRealSeedsHaveEachOperation(t *testing.T) {
	seen := map[string]bool{}
	for _, seed := range RealSeeds {
		h := New(seed, RealSteps)
		t.Log(seed, h.First.Nodes(), h.Steps)
		if !reflect.DeepEqual(h, New(seed, RealSteps)) {
			t.Errorf("seed %d has two histories", seed)
		}
		restored := false
		for _, step := range h.Steps {
			name := string(step.Operation)
			if step.Node != "" && step.Node[0] == 'c' {
				name += " control plane"
			}
			seen[name] = true
			if step.Operation == Remove || step.Operation == Replace {
				seen[fmt.Sprint("dead ", step.Dead)] = true
			}
			seen["interrupt"] = seen["interrupt"] || step.StopAt > 0
			seen["upgrade after restore"] = seen["upgrade after restore"] || (restored && step.Operation == Upgrade)
			restored = restored || step.Operation == Restore
		}
	}
	wanted := []string{"interrupt", "upgrade after restore", "add control plane", "replace control plane", "remove control plane",
		"dead true", "dead false"}
	for _, operation := range slices.Compact(slices.Clone(often)) {
		wanted = append(wanted, string(operation))
	}
	for _, name := range wanted {
		if !seen[name] {
			t.Errorf("no seed has: %s", name)
		}
	}
}
