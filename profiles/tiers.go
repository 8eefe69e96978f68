package profiles

import (
	_ "embed"
	"slices"
	"strings"
)

//go:embed tiers.txt
var tiersFile string

// profilesInTier returns the profile names on the lines of tiers.txt that start with word.
func profilesInTier(word string) []string {
	var names []string
	for line := range strings.Lines(tiersFile) {
		if rest, found := strings.CutPrefix(line, word+" "); found {
			names = append(names, strings.Fields(rest)...)
		}
	}
	return names
}

// Recommended is the profile that the manual and the menu of gen init recommend for new clusters.
var Recommended = profilesInTier("recommended")[0]

// SupportTier describes how well a built-in profile is tested. test/docs compares the tiers with docs/start/support.md.
type SupportTier int

// The tiers of the support matrix.
const (
	Tested SupportTier = iota + 1
	PartlyTested
	NotTested
)

func (t SupportTier) String() string {
	return [...]string{Tested: "tested", PartlyTested: "partly tested", NotTested: "not tested"}[t]
}

// TierOf returns the support tier of a built-in profile.
func TierOf(name string) SupportTier {
	switch {
	case slices.Contains(profilesInTier("tested"), name):
		return Tested
	case slices.Contains(profilesInTier("partly"), name):
		return PartlyTested
	}
	return NotTested
}
