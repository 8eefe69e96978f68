package kube

import (
	"fmt"
	"slices"
	"time"
)

// knownReleases are the minor versions that muster knows, with their newest patch and the last day on which they are
// supported. The days are
// those of https://kubernetes.io/releases/ and, for older ones, https://kubernetes.io/releases/patch-releases/. `make outdated` says which
// rows are not up to date.
var knownReleases = map[int]struct {
	patch int
	ends  string
}{
	38: {0, "2028-02-28"}, // not read there: 14 months after its release, as for 1.32 and 1.35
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

// NewestPatch is the newest release of a minor version that muster knows.
func NewestPatch(minor int) Version {
	return Version{Major: 1, Minor: minor, Patch: knownReleases[minor].patch}
}

// EndOfLifeDate is the last day on which the project supports the minor version, as YEAR-MONTH-DAY.
func (v Version) EndOfLifeDate() string { return knownReleases[v.Minor].ends }

// IsSupported reports whether the project supports the minor version on a day.
func (v Version) IsSupported(on time.Time) bool {
	return !v.Known() || on.Format(time.DateOnly) <= v.EndOfLifeDate()
}

// FindNewerReleases compares the releases that there are with those that muster knows, and returns a line for each difference.
func FindNewerReleases(published []string) []string {
	newest := map[int]int{}
	for _, text := range published {
		if v, _ := Parse(text); v.Major == 1 && v.Candidate == "" { // one that is not known yet is read all the same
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
