package kube

import (
	"strings"
	"testing"
)

// TestPairs: each setting in pairs.txt exists: as a flag of its program, or as a key of its document.
func TestPairs(t *testing.T) {
	newest := Version{Major: 1, Minor: NewestMinor}
	checked := 0
	for table, all := range pairConstraintsTable() {
		for _, pair := range all {
			for _, s := range append(pair.other, pair.setting) {
				_, number := ParseNumberOrDuration(s.key)
				kind, inside, _ := strings.Cut(s.key, ".")
				parent := FieldKind(table + "." + kind)
				known := number || newest.HasFlag(table, s.key) || FieldKind(table+"."+s.key) != "" || (inside != "" && parent == "map")
				if _, _, removed := newest.FlagRemovedIn(table, s.key); !known && !removed {
					t.Errorf("%s has no setting %s", table, s.key)
				}
				checked++
			}
		}
	}
	if checked < 100 {
		t.Errorf("only %d settings were checked", checked)
	}
}
