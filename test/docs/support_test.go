package docs

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/profiles"
)

var (
	patchVersion = regexp.MustCompile(`v1\.[0-9]+\.[0-9]+`)
	minorVersion = regexp.MustCompile(`1\.[0-9]+`)
)

// result is what an end-to-end case has recorded.
type result struct {
	Profiles   []string
	Kubernetes string
}

func results(t *testing.T) []result {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "test/e2e/results/*.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d results: %v", len(files), err)
	}
	all := make([]result, len(files))
	for i, file := range files {
		if err := json.Unmarshal([]byte(read(t, "test/e2e/results/"+filepath.Base(file))), &all[i]); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
	}
	return all
}

// versionsThatRan returns the versions of Kubernetes in the results of the end-to-end cases, by profile.
func versionsThatRan(t *testing.T) map[string][]string {
	t.Helper()
	ran := map[string][]string{}
	for _, result := range results(t) {
		for _, name := range result.Profiles {
			ran[name] = append(ran[name], patchVersion.FindAllString(result.Kubernetes, -1)...)
		}
	}
	return ran
}

func sortedSet(words []string) []string { return slices.Compact(slices.Sorted(slices.Values(words))) }

// TestSupportedSystems: test/e2e/README.md has a row for each built-in profile. The row names each version of
// Kubernetes that an end-to-end case ran with the profile, and no other. docs/start/support.md lists the profile in the one
// tier that follows from that row.
func TestSupportedSystems(t *testing.T) {
	ran := versionsThatRan(t)
	record := read(t, "test/e2e/README.md")
	for _, name := range profiles.Names(profiles.Builtin) {
		_, row, _ := strings.Cut(record, "\n| "+name+" |")
		row, _, _ = strings.Cut(row, "\n")
		cells := strings.Split(row, "|")
		if len(cells) != 4 {
			t.Errorf("test/e2e/README.md has no row of four cells for %s", name)
			continue
		}
		want := sortedSet(ran[name])
		if got := patchVersion.FindAllString(cells[1], -1); !slices.Equal(got, want) {
			t.Errorf("test/e2e/README.md says that %s ran %v, and test/e2e/results has %v", name, got, want)
		}
		status := strings.TrimSpace(cells[0])
		tier := tierOf(status, len(want) > 0)
		if tier == 0 {
			t.Errorf("test/e2e/README.md calls %s %q, and test/e2e/results has %v", name, status, want)
			continue
		}
		if got := profiles.TierOf(name); int(got) != tier {
			t.Errorf("profiles.TierOf(%q) is %d, want %d", name, got, tier)
		}
		if !listedInTier(t, name, tier) {
			t.Errorf("docs/start/support.md must list %s once, in tier %d", name, tier)
		}
	}
}

// listedInTier reports whether the support matrix has exactly one row for a profile, with this tier.
func listedInTier(t *testing.T, profile string, tier int) bool {
	t.Helper()
	page := read(t, "docs/start/support.md")
	cell := "| `" + profile + "` |"
	return strings.Count(page, cell) == 1 && strings.Contains(page, fmt.Sprintf("%s %d |", cell, tier))
}

// tierOf returns the tier of a profile with a status in test/e2e/README.md, or 0 if the results contradict the status.
func tierOf(status string, hasResult bool) int {
	switch {
	case status == "**Tested**" && hasResult:
		return 1
	case strings.HasPrefix(status, "Imitated") && hasResult, status == "Tested once" && !hasResult:
		return 2
	case status == "Not tested" && !hasResult:
		return 3
	}
	return 0
}

// TestSupportedVersions: docs/start/support.md names each minor version of Kubernetes that a result has, and no other.
func TestSupportedVersions(t *testing.T) {
	var want []string
	for _, versions := range versionsThatRan(t) {
		for _, version := range versions {
			want = append(want, minorVersion.FindString(version))
		}
	}
	want = sortedSet(want)
	_, line, _ := strings.Cut(read(t, "docs/start/support.md"), "\nTest clusters have been created with Kubernetes ")
	line, _, _ = strings.Cut(line, "\n")
	if got := minorVersion.FindAllString(line, -1); !slices.Equal(got, want) {
		t.Errorf("docs/start/support.md says that clusters were created with %v, and test/e2e/results has %v", got, want)
	}
}
