package docs

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/profiles"
)

var patchVersion = regexp.MustCompile(`v1\.[0-9]+\.[0-9]+`)

// TestSupportedSystems: docs/support.md has a row for each built-in profile. The row names each version of Kubernetes
// that an end-to-end case ran with the profile, and no other.
func TestSupportedSystems(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(root, "test/e2e/results/*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d results: %v", len(files), err)
	}
	ran := map[string][]string{} // versions by profile
	for _, file := range files {
		var result struct {
			Profiles   []string
			Kubernetes string
		}
		if err := json.Unmarshal([]byte(read(t, "test/e2e/results/"+filepath.Base(file))), &result); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		for _, name := range result.Profiles {
			ran[name] = append(ran[name], patchVersion.FindAllString(result.Kubernetes, -1)...)
		}
	}
	page := read(t, "docs/support.md")
	for _, name := range profiles.Names(profiles.Builtin) {
		_, row, _ := strings.Cut(page, "\n| "+name+" |")
		row, _, _ = strings.Cut(row, "\n")
		cells := strings.Split(row, "|")
		if len(cells) != 4 {
			t.Errorf("docs/support.md has no row of four cells for %s", name)
			continue
		}
		want := slices.Compact(slices.Sorted(slices.Values(ran[name])))
		if got := patchVersion.FindAllString(cells[1], -1); !slices.Equal(got, want) {
			t.Errorf("docs/support.md says that %s ran %v, and test/e2e/results has %v", name, got, want)
		}
	}
}
