package profiles

import (
	"slices"

	"muster/internal/decode"
)

// sameOSLineage returns the names of the profiles in layers that are for the same OS as the last layer. Each layer
// extends the previous one. For example, Ubuntu's profile extends Debian's, but Debian is not in Ubuntu's lineage.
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

// Lineage returns the names of the profile and of its base profiles for the same OS. It is empty if the profile
// extends nothing.
func (p *Profile) Lineage() []string { return p.lineage }
