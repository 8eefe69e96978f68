package generate

import (
	"fmt"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// reportOverrides reports the values that a private and a public file cancel for each other, because reviewers see only one
// of the two.
func (l *Layers) reportOverrides(problems *problem.List) {
	if l.merged == nil || l.IsPrivate == nil || !slices.ContainsFunc(l.Paths, l.IsPrivate) {
		return
	}
	for _, o := range l.merged.Overrides {
		if l.IsPrivate(o.Lost.File) != l.IsPrivate(o.By.File) {
			problems.Add(l.overrideNotice(o.Lost, o.By, "this has no effect"))
		}
	}
	reported := map[decode.At]bool{} // many nodes may override one value
	for _, r := range partOf(l.merged.Text).Replacements() {
		by := l.Origin(r.By)
		if reported[r.Lost] || l.IsPrivate(l.Origin(r.Lost).File) == l.IsPrivate(by.File) {
			continue
		}
		reported[r.Lost] = true
		inMergedText := decode.Origin{File: l.last(), At: r.Lost} // Placed finds the file
		problems.Add(l.overrideNotice(inMergedText, by, "some machines do not get this"))
	}
}

func (l *Layers) overrideNotice(lost, by decode.Origin, effect string) problem.Problem {
	kind := "public"
	if l.IsPrivate(by.File) {
		kind = "private"
	}
	return problem.Problem{Severity: problem.Notice, Important: true, File: lost.File, At: lost.At, Accept: lost.At.Path,
		Message: fmt.Sprintf("%s, because the %s file %s overrides it on line %d", effect, kind, by.File, by.At.Line),
		Instead: "remove the setting from one of the files, or make the same change in both"}
}
