package kube

import (
	"fmt"
	"slices"
	"time"
)

// knownReleases lists the minor versions that Muster knows, with their newest patch and end-of-life date. The dates
// are from https://kubernetes.io/releases/ and, for older versions, https://kubernetes.io/releases/patch-releases/.
// `make outdated` reports rows that need an update.
var knownReleases = map[int]struct {
	patch int
	ends  string
}{
	38: {0, "2028-02-28"}, // estimated: 14 months after the release, as for 1.32 and 1.35
	37: {4, "2027-10-28"},
	36: {8, "2027-06-28"},
	35: {12, "2027-02-28"},
	34: {13, "2026-10-27"},
	33: {13, "2026-06-28"},
	32: {13, "2026-02-28"},
	31: {14, "2025-11-11"},
	30: {14, "2025-07-15"},
	29: {14, "2025-02-28"},
	28: {15, "2024-10-22"},
	27: {16, "2024-07-16"},
	26: {15, "2024-02-28"},
	25: {16, "2023-10-28"},
	24: {17, "2023-07-28"},
	23: {17, "2023-02-28"},
	22: {17, "2022-10-28"},
	21: {14, "2022-06-28"},
	20: {15, "2022-02-28"},
	19: {16, "2021-10-28"},
	18: {20, "2021-06-18"},
	17: {17, "2021-01-13"},
	16: {15, "2020-09-02"},
	15: {12, "2020-05-06"},
}

// NewestPatch returns the newest patch release of a minor version that Muster knows.
func NewestPatch(minor int) Version {
	return Version{Major: 1, Minor: minor, Patch: knownReleases[minor].patch}
}

// EndOfLifeDate returns the last day of upstream support for the minor version, as YYYY-MM-DD.
func (v Version) EndOfLifeDate() string { return knownReleases[v.Minor].ends }

// IsSupported reports whether upstream supports the minor version on the given day.
func (v Version) IsSupported(on time.Time) bool {
	return !v.Known() || on.Format(time.DateOnly) <= v.EndOfLifeDate()
}

// FindNewerReleases compares the published releases with knownReleases, and returns a message for each newer minor
// version or patch.
func FindNewerReleases(published []string) []string {
	newest := map[int]int{}
	for _, text := range published {
		// Parse also returns versions that Muster does not know, along with an error.
		if v, _ := Parse(text); v.Major == 1 && v.Candidate == "" {
			newest[v.Minor] = max(newest[v.Minor], v.Patch)
		}
	}
	var lines []string
	for minor, patch := range newest {
		switch known, ok := knownReleases[minor]; {
		case !ok && minor > NewestMinor:
			lines = append(lines, fmt.Sprintf("1.%d is new: v1.%d.%d", minor, minor, patch))
		case ok && patch > known.patch:
			lines = append(lines, fmt.Sprintf("1.%d has a newer patch: v1.%d.%d, not v1.%d.%d", minor, minor, patch, minor, known.patch))
		}
	}
	slices.Sort(lines)
	return lines
}
