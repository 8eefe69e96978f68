package generate

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// Origin maps a position in the merged spec to the original file and position.
func (l *Layers) Origin(at decode.At) decode.Origin {
	if l.merged == nil || !at.Known() {
		return decode.Origin{File: l.lastPath(), At: at}
	}
	return l.merged.Origin(at)
}

// OriginByLine is like Origin, but finds the original file by the line number alone. Use it for a position whose path
// names a missing key and whose line is that of a neighbouring value.
func (l *Layers) OriginByLine(at decode.At) decode.Origin {
	if l.merged == nil || !at.Known() {
		return l.Origin(at)
	}
	origin := l.merged.LineOrigin(at.Line)
	origin.At.Path = l.Origin(at).At.Path
	return origin
}

// lineReferencePattern matches a reference to another line, such as "on line 12", in a problem's message.
var lineReferencePattern = regexp.MustCompile(`(^line|on line) (\d+)( |$)`)

// LocateProblems returns the sorted problems, with positions in the merged spec replaced by the original files and
// lines.
func (l *Layers) LocateProblems(problems *problem.List) []problem.Problem {
	found := problems.Sorted()
	if l.merged == nil {
		return found
	}
	// This pattern matches the "PATH (FILE:LINE)" positions in messages about snippet collisions.
	otherPlace := regexp.MustCompile(`(spec\S*) \(` + regexp.QuoteMeta(l.lastPath()) + `:(\d+)\)`)
	for i, p := range found {
		if parts := otherPlace.FindStringSubmatch(p.Message); parts != nil {
			line, _ := strconv.Atoi(parts[2]) // the pattern matches only digits
			origin := l.OriginByLine(decode.At{Path: parts[1], Line: line, Column: 1})
			p.Message = strings.Replace(p.Message, parts[0], fmt.Sprintf("%s (%s:%d)", origin.At.Path, origin.File, origin.At.Line), 1)
			found[i] = p
		}
		if p.File != l.lastPath() || slices.Contains(l.locatedProblems, p) {
			continue
		}
		origin := l.Origin(p.At)
		found[i].File = origin.File
		found[i].At = origin.At
		found[i].Message = lineReferencePattern.ReplaceAllStringFunc(p.Message, l.rewriteLineReference)
	}
	problem.Sort(found)
	return found
}

func (l *Layers) rewriteLineReference(text string) string {
	parts := lineReferencePattern.FindStringSubmatch(text)
	line, _ := strconv.Atoi(parts[2]) // a number that overflows matches no line
	origin := l.merged.LineOrigin(line)
	if !origin.At.Known() {
		return text
	}
	return fmt.Sprintf("%s %d of %s%s", parts[1], origin.At.Line, origin.File, parts[3])
}

// UnmergedSources returns a copy of Result.Sources that has the original spec files instead of the merged text.
func (l *Layers) UnmergedSources(ofResult map[string][]byte) map[string][]byte {
	all := map[string][]byte{}
	maps.Copy(all, ofResult)
	for _, f := range l.files {
		all[f.Name] = decode.ToUTF8(f.Text)
	}
	return all
}
