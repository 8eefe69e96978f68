package problem

import (
	"fmt"
	"regexp"
)

// variablePartPattern matches what differs when one mistake is repeated for many machines: texts in quotes, and words with a
// digit, such as names, addresses and indexes.
var variablePartPattern = regexp.MustCompile(`"[^"]*"|[\w.:/-]*\d[\w.:/-]*`)

// listIndexPattern matches the index of an item in a path.
var listIndexPattern = regexp.MustCompile(`\[\d+]`)

// groupingKey returns what all repetitions of a problem have in common.
func groupingKey(p Problem) Problem {
	return Problem{Severity: p.Severity, File: p.File, At: At{Path: listIndexPattern.ReplaceAllString(p.Path, "[]")},
		Message: variablePartPattern.ReplaceAllString(p.Message, "")}
}

// collapseRepeated keeps only the first of more than maxNamed problems of one kind, and lets it say where the others are.
func collapseRepeated(problems []Problem) []Problem {
	kinds, same := make([]Problem, len(problems)), map[Problem][]int{}
	for i, p := range problems {
		kinds[i] = groupingKey(p)
		same[kinds[i]] = append(same[kinds[i]], i)
	}
	var folded []Problem
	for i, p := range problems {
		switch all := same[kinds[i]]; {
		case len(all) <= maxNamed || !p.Known():
			folded = append(folded, p)
		case all[0] == i:
			p.Message += fmt.Sprintf(" (the same at %d more places, up to line %d)", len(all)-1, problems[all[len(all)-1]].Line)
			folded = append(folded, p)
		}
	}
	return folded
}
