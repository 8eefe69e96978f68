package change

import (
	"path"
	"strings"

	"muster/templates"
)

// otherSourcesKey is set on a machine whose spec has a mirror of the OS, which replaces all other package sources.
const otherSourcesKey = "var:SOURCES_OFF"

// EffectMirror adds, changes or removes a mirror of the OS.
var EffectMirror = &Effect{Name: "mirror", Fields: "`mirror`; [your own mirror of the OS](air-gapped.md#mirror-the-os-repositories)",
	Does:            "[other package sources are disabled or restored](air-gapped.md#add-move-or-remove-the-mirror)",
	ManagedByMuster: true, NeededForDownload: true, Steps: jobSteps{templates.StepMirror}, patterns: otherSourcesKey}

// isSourceOfOSMirror reports whether a package source file points to the spec's mirror of the OS.
func (m *MachineDiff) isSourceOfOSMirror(file string) bool {
	return m.Desired[otherSourcesKey] != "" && m.Plan.Profile.IsImageSource(strings.TrimSuffix(path.Base(file), path.Ext(file)))
}

// AddsOrRemovesOSMirror reports whether the run disables or restores the package sources that the spec does not have.
func (m *MachineDiff) AddsOrRemovesOSMirror() bool { return m.ChangesKey(otherSourcesKey) }
