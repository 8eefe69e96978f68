package profiles

import (
	"slices"

	"muster/internal/decode"
)

// sameOSLineage returns the names of the profiles in layers, of which each extends the one before it, that are for the same operating
// system as the last one. Ubuntu's profile extends Debian's, and is for another system.
func sameOSLineage(layers []decode.File) (names []string) {
	var releases []string
	var variant string
	for _, layer := range layers {
		var own struct {
			decode.At
			Name       text       `yaml:"name"`
			OSReleases list[text] `yaml:"osReleases"`
			Butane     Butane     `yaml:"butane"`
		}
		decode.Some(&own, layer.Text)
		if listed := decode.Strings(own.OSReleases); len(listed) > 0 {
			if slices.ContainsFunc(releases, func(release string) bool { return !slices.Contains(listed, release) }) {
				names = nil
			}
			releases = listed
		}
		if own.Butane.Variant.Set && own.Butane.Variant.V != variant {
			names = nil
			variant = own.Butane.Variant.V
		}
		if own.Name.Set {
			names = append(names, own.Name.V)
		}
	}
	return names
}

// Lineage returns the names of the profile and of those that it extends for the same operating system. It is empty for a profile
// that extends none.
func (p *Profile) Lineage() []string { return p.lineage }
