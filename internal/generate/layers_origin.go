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

// Origin returns where a place of the merged spec was written.
func (l *Layers) Origin(at decode.At) decode.Origin {
	if l.merged == nil || !at.Known() {
		return decode.Origin{File: l.lastPath(), At: at}
	}
	return l.merged.Origin(at)
}

// OriginByLine is Origin for a place with the line of a value and the path of a key that is missing.
func (l *Layers) OriginByLine(at decode.At) decode.Origin {
	if l.merged == nil || !at.Known() {
		return l.Origin(at)
	}
	origin := l.merged.LineOrigin(at.Line)
	origin.At.Path = l.Origin(at).At.Path
	return origin
}

// lineReferencePattern matches the line of a second value in a message.
var lineReferencePattern = regexp.MustCompile(`(^line|on line) (\d+)( |$)`)

// LocateProblems returns the problems in order, each with the file and line in which its value was written.
func (l *Layers) LocateProblems(problems *problem.List) []problem.Problem {
	found := problems.Sorted()
	if l.merged == nil {
		return found
	}
	otherPlace := regexp.MustCompile(`(spec\S*) \(` + regexp.QuoteMeta(l.lastPath()) + `:(\d+)\)`) // as a snippet's collision has it
	for i, p := range found {
		if parts := otherPlace.FindStringSubmatch(p.Message); parts != nil {
			line, _ := strconv.Atoi(parts[2]) // digits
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
	line, _ := strconv.Atoi(parts[2]) // a number that is too large is no line
	origin := l.merged.LineOrigin(line)
	if !origin.At.Known() {
		return text
	}
	return fmt.Sprintf("%s %d of %s%s", parts[1], origin.At.Line, origin.File, parts[3])
}

// UnmergedSources returns the sources of a Result with the files of the spec in place of the merged text.
func (l *Layers) UnmergedSources(ofResult map[string][]byte) map[string][]byte {
	all := map[string][]byte{}
	maps.Copy(all, ofResult)
	for _, f := range l.files {
		all[f.Name] = decode.ToUTF8(f.Text)
	}
	return all
}
