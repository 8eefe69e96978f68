package reflow

import (
	"regexp"
	"slices"
	"strings"
)

// programNamePattern matches the programs whose command lines messages suggest.
var programNamePattern = regexp.MustCompile(`^\(?(?:'?(?:\S*[/\\])?gen(?:\.exe)?'?|sudo|kubectl|git|helm|curl|chmod|ssh|scp)$`)

// isCode reports whether a line is an indented command, or an excerpt of a file with its line number.
func isCode(line string) bool {
	fields := strings.Fields(line)
	return strings.HasPrefix(line, " ") && len(fields) > 0 && (programNamePattern.MatchString(fields[0]) || slices.Contains(fields, "|"))
}

// tokenPattern matches a word. Text in backticks or in single quotes is one word, with its spaces.
var tokenPattern = regexp.MustCompile("[^\\s`]*`[^`]+`\\S*|'[^']+'(?:[,.;:)]|\\B)\\S*|\\S+")

// splitUnbreakableWords splits a text where a line may break.
func splitUnbreakableWords(text string) (all []string) {
	for tokens := tokenPattern.FindAllString(text, -1); len(tokens) > 0; {
		n := countCommandTokens(tokens)
		all = append(all, strings.Join(tokens[:n], " "))
		tokens = tokens[n:]
	}
	return all
}

// countCommandTokens returns the number of tokens from a program's name to its last flag and the word after that, or else 1.
func countCommandTokens(tokens []string) int {
	const mostArguments = 3 // between two flags
	if !programNamePattern.MatchString(tokens[0]) {
		return 1
	}
	n := 1
	for i := 1; i < len(tokens) && i <= n+mostArguments && !endsClause(tokens[i-1]); i++ {
		if isFlag(tokens[i]) || isFlag(tokens[i-1]) {
			n = i + 1
		}
	}
	return n
}

func isFlag(word string) bool { return len(word) > 1 && word[0] == '-' }

func endsClause(word string) bool { return strings.ContainsAny(word[len(word)-1:], ",.;:") }
