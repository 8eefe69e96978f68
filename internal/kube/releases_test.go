package kube

import (
	"slices"
	"testing"
	"time"
)

// TestReleases: each minor version that muster knows has a row, and its support ends after that of the one before it.
func TestReleases(t *testing.T) {
	before := ""
	for minor := OldestMinor; minor <= NewestMinor; minor++ {
		v := NewestPatch(minor)
		ends, err := time.Parse(time.DateOnly, v.EndOfLifeDate())
		if err != nil || (v.Patch == 0 && minor < NewestMinor) || v.EndOfLifeDate() <= before {
			t.Errorf("%s is supported until %q, the one before it until %q (%v)", v, v.EndOfLifeDate(), before, err)
		}
		if !v.IsSupported(ends) || v.IsSupported(ends.AddDate(0, 0, 1)) {
			t.Errorf("%s is supported on the last day: %t, and on the next: %t", v, v.IsSupported(ends),
				v.IsSupported(ends.AddDate(0, 0, 1)))
		}
		before = v.EndOfLifeDate()
	}
	if len(knownReleases) != NewestMinor-OldestMinor+1 {
		t.Errorf("%d rows for the versions from 1.%d to 1.%d", len(knownReleases), OldestMinor, NewestMinor)
	}
}

// TestOutdated: a newer patch and a new minor version are found among all that a module proxy lists.
func TestOutdated(t *testing.T) {
	got := FindNewerReleases([]string{"k8s.io/kubernetes", "v0.21.0", "v1.14.99", "v1.15.0", "v1.15.12", "v1.16.15", "v1.17.99", "v1.17.3",
		"v1.99.0-rc.0", "v1.98.1"})
	want := []string{"1.17 has a newer patch: v1.17.99, not v1.17.17", "1.98 is new: v1.98.1"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
