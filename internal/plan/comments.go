package plan

import (
	"slices"

	"muster/templates"
)

// HasComments reports whether Muster's scripts have their indentation and comments. Build plans them without.
func (m Machine) HasComments() bool { return m.commented }

// WithComments returns a copy of the machine whose scripts have their indentation and comments, or lack them.
// BootDigest stays the same, so a script that counts for it stays compact. Only a profile's own folder has such a one.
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
