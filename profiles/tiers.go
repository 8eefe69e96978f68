package profiles

import (
	_ "embed"
	"slices"
	"strings"
)

//go:embed tiers.txt
var tiers string

// listedAs returns the profiles on those lines of tiers.txt that begin with the word.
func listedAs(word string) []string {
	var names []string
	for line := range strings.Lines(tiers) {
		if rest, found := strings.CutPrefix(line, word+" "); found {
			names = append(names, strings.Fields(rest)...)
		}
	}
	return names
}

// Recommended is the profile that the manual and the menu of gen init recommend for new clusters.
var Recommended = listedAs("recommended")[0]

// Tier says how well a built-in profile is tested. test/docs compares the tiers with docs/support.md.
type Tier int

// The tiers of the support matrix.
const (
	Tested Tier = iota + 1
	PartlyTested
	NotTested
)

func (t Tier) String() string {
	return [...]string{Tested: "tested", PartlyTested: "partly tested", NotTested: "not tested"}[t]
}

// TierOf returns the tier of a built-in profile.
func TierOf(name string) Tier {
	switch {
	case slices.Contains(listedAs("tested"), name):
		return Tested
	case slices.Contains(listedAs("partly"), name):
		return PartlyTested
	}
	return NotTested
}
