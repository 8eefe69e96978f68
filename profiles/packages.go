package profiles

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
)

// rpmVersionPattern finds the version in NAME-VERSION, which may have an epoch or be a pattern.
var rpmVersionPattern = regexp.MustCompile(`-([0-9]+([.:*].*)?|\{.*)$`)

// ParseName returns the name of a package as a spec or the profile writes it, and whether a version follows the name.
func (p Packages) ParseName(written string) (name string, hasVersion bool) {
	if p.Manager.V == "yum" {
		name = rpmVersionPattern.ReplaceAllString(written, "")
		return name, name != written
	}
	if end := strings.IndexAny(written, "=/:"); end >= 0 {
		return written[:end], strings.Contains(written, "=")
	}
	return written, false
}

// replacesRuntimePackage reports whether a package of a spec takes the place of one of Runtime: as another version of it, or as one of
// Replacements.
func (p Packages) replacesRuntimePackage(extra, own string) bool {
	name, _ := p.ParseName(extra)
	ownName, _ := p.ParseName(own)
	replaced, _ := p.Replacements.Get(name)
	return (name == ownName && extra != name) || slices.Contains(decode.Strings(replaced), ownName)
}

// RuntimePackagesWith returns the runtime's packages for a machine with extra packages: those of the profile that stay, and
// those of extra that replace the others.
func (p Packages) RuntimePackagesWith(extra []string) (kept, chosen []string) {
	kept = decode.Strings(p.Runtime)
	for _, written := range extra {
		replaced := func(own string) bool { return p.replacesRuntimePackage(written, own) }
		if slices.ContainsFunc(decode.Strings(p.Runtime), replaced) {
			kept = slices.DeleteFunc(kept, replaced)
			chosen = append(chosen, written)
		}
	}
	return kept, chosen
}

// RuntimeVersionWith returns RuntimeVersion, or "" if extra packages replace the runtime itself, which is the first of
// its packages.
func (p *Profile) RuntimeVersionWith(extra list[text]) string {
	own := p.Packages.Runtime.Items
	if len(own) > 0 && slices.ContainsFunc(extra.Items, func(e text) bool { return p.Packages.replacesRuntimePackage(e.V, own[0].V) }) {
		return ""
	}
	return p.RuntimeVersion.V
}
