package plan

import (
	"slices"

	"muster/templates"
)

// HasComments reports whether Muster's scripts in this plan include their indentation and comments. Build plans them
// without either.
func (m Machine) HasComments() bool { return m.commented }

// WithComments returns a copy of the machine with its scripts in the commented or the compact variant. Scripts that
// BootDigest covers stay compact, so that the digest does not change. Such scripts exist only if a profile has a
// custom script directory.
func (m Machine) WithComments(commented bool) Machine {
	m.commented = commented
	m.Config.Files = slices.Clone(m.Config.Files)
	for i, f := range m.Config.Files {
		if f.Template == "" || isInBootDigest(f.Path) {
			continue
		}
		forms := templates.VariantsOf(f.Contents)
		m.Config.Files[i].Contents = forms.Compact
		if commented {
			m.Config.Files[i].Contents = forms.Commented
		}
	}
	return m
}
