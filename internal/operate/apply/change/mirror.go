package change

import (
	"path"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/templates"
)

// otherSourcesKey is set on a machine whose spec has a mirror of the OS, which replaces all other package sources.
const otherSourcesKey = "var:SOURCES_OFF"

// sourceCopiesDir has a machine's disabled package source files.
const sourceCopiesDir = "/var/lib/muster/image-sources"

// EffectMirror adds, changes or removes a mirror of the OS.
var EffectMirror = &Effect{Name: "mirror",
	Fields:          "`mirror`; [your own mirror of the OS](../boot/air-gapped.md#mirror-the-os-repositories)",
	Does:            "[other package sources are disabled or restored](../boot/air-gapped.md#add-move-or-remove-the-mirror)",
	ManagedByMuster: true, NeededForDownload: true, Steps: jobSteps{templates.StepMirror}, patterns: otherSourcesKey}

// isSourceOfOSMirror reports whether a package source file points to the spec's mirror of the OS.
func (m *MachineDiff) isSourceOfOSMirror(file string) bool {
	return m.Desired[otherSourcesKey] != "" && m.Plan.Profile.IsImageSource(strings.TrimSuffix(path.Base(file), path.Ext(file)))
}

// AddsOrRemovesOSMirror reports whether the run disables or restores the package sources that the spec does not have.
func (m *MachineDiff) AddsOrRemovesOSMirror() bool { return m.ChangesKey(otherSourcesKey) }

// sourcesInState returns the machine's package source files that source_states in originals.sh lists with a state.
func (m *MachineDiff) sourcesInState(state string) (files []string) {
	for line := range strings.Lines(m.Observed["sources"]) {
		if file, found := strings.CutPrefix(strings.TrimSuffix(line, "\n"), state+" "); found {
			files = append(files, file)
		}
	}
	return files
}

// describeOtherSources returns the plan's titles for the package source files that a mirror disables or restores.
func (m *MachineDiff) describeOtherSources(d Difference) (titles []string) {
	if d.New == "" {
		for _, file := range m.sourcesInState("disabled") {
			titles = append(titles, "restore "+file)
		}
		return titles
	}
	for _, file := range m.sourcesInState("enabled") {
		if !slices.Contains(m.Conf.List("SOURCES_KEPT"), file) && !m.ChangesKey(file) {
			titles = append(titles, "disable "+file)
		}
	}
	return titles
}

func (m *MachineDiff) refuseEditedSources() {
	for _, file := range m.sourcesInState("edited") {
		m.Refusals = append(m.Refusals, code.DriftConflict.Messagef(
			"%s was edited after the mirror had disabled it: merge its copy in %s into it, and delete the copy", file, sourceCopiesDir))
	}
}
