package problem

import (
	"fmt"
	"regexp"
)

// variablePartPattern matches the parts of a message that vary when one mistake is repeated for many machines. These
// are quoted strings and words with a digit, such as names, IP addresses and indexes.
var variablePartPattern = regexp.MustCompile(`"[^"]*"|[\w.:/-]*\d[\w.:/-]*`)

// listIndexPattern matches a list index in a field path, such as [3].
var listIndexPattern = regexp.MustCompile(`\[\d+]`)

// groupingKey returns a value that is equal for all repetitions of a problem.
func groupingKey(p Problem) Problem {
	return Problem{Severity: p.Severity, File: p.File, At: At{Path: listIndexPattern.ReplaceAllString(p.Path, "[]")},
		Message: variablePartPattern.ReplaceAllString(p.Message, "")}
}

// collapseRepeated replaces a problem that occurs more than maxNamed times with its first occurrence. That occurrence
// reports the number of repetitions and the line of the last one.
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
