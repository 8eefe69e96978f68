package plan

import (
	"slices"

	"muster/internal/spec"
)

// planOriginalFileBackups makes the first boot save the OS image's files that the spec's files and units overwrite.
func (m *machine) planOriginalFileBackups() {
	for _, f := range m.Target.Files.Items {
		m.config.Originals = append(m.config.Originals, f.Path.V)
	}
	for _, u := range m.config.Units {
		if !slices.ContainsFunc(m.Target.Units.Items, func(own spec.Unit) bool { return own.Name.V == u.Name }) {
			continue
		}
		for _, f := range u.Files() {
			m.config.Originals = append(m.config.Originals, f.Path)
		}
	}
}
