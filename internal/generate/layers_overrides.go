package generate

import (
	"fmt"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// reportOverrides adds a notice for each value that a private file overrides in a public file, or vice versa.
// Reviewers see only the public file, and would miss the override.
func (l *Layers) reportOverrides(problems *problem.List) {
	if l.merged == nil || l.IsPrivate == nil || !slices.ContainsFunc(l.Paths, l.IsPrivate) {
		return
	}
	for _, o := range l.merged.Overrides {
		if l.IsPrivate(o.Lost.File) != l.IsPrivate(o.By.File) {
			problems.Add(newOverrideNotice(o.Lost, fmt.Sprintf("this has no effect, because the %s file %s overrides it on line %d",
				l.visibilityLabel(o.By.File), o.By.File, o.By.At.Line)))
		}
	}
	reported := map[decode.At]bool{} // many nodes may override the same value
	for _, r := range decodePartialSpec(l.merged.Text).OverriddenSettings() {
		by := l.Origin(r.By)
		if reported[r.Lost] || l.IsPrivate(l.Origin(r.Lost).File) == l.IsPrivate(by.File) {
			continue
		}
		reported[r.Lost] = true
		// Both positions refer to the merged text. LocateProblems maps them to the original files and lines.
		problems.Add(newOverrideNotice(decode.Origin{File: l.lastPath(), At: r.Lost}, fmt.Sprintf(
			"some machines do not get this, because the %s value on line %d overrides it", l.visibilityLabel(by.File), r.By.Line)))
	}
}

func (l *Layers) visibilityLabel(file string) string {
	if l.IsPrivate(file) {
		return "private"
	}
	return "public"
}

func newOverrideNotice(lost decode.Origin, message string) problem.Problem {
	return problem.Problem{Severity: problem.Notice, Important: true, File: lost.File, At: lost.At, Accept: lost.At.Path,
		Message: message, Instead: "remove the setting from one of the files, or make the same change in both"}
}
