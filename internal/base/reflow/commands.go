package reflow

import (
	"regexp"
	"slices"
	"strings"
)

// programNamePattern matches the first word of the command lines that messages suggest, such as gen or kubectl.
var programNamePattern = regexp.MustCompile(`^\(?(?:'?(?:\S*[/\\])?gen(?:\.exe)?'?|sudo|kubectl|git|helm|curl|chmod|ssh|scp)$`)

// isCode reports whether a line is an indented command, or a source excerpt with a line number.
func isCode(line string) bool {
	fields := strings.Fields(line)
	return strings.HasPrefix(line, " ") && len(fields) > 0 && (programNamePattern.MatchString(fields[0]) || slices.Contains(fields, "|"))
}

// tokenPattern matches one word. Text in backticks or single quotes counts as one word, even if it contains spaces.
var tokenPattern = regexp.MustCompile("[^\\s`]*`[^`]+`\\S*|'[^']+'(?:[,.;:)]|\\B)\\S*|\\S+")

// splitUnbreakableWords splits text at the positions where a line may break. A command with its flags stays in one
// piece.
func splitUnbreakableWords(text string) (all []string) {
	for tokens := tokenPattern.FindAllString(text, -1); len(tokens) > 0; {
		n := countCommandTokens(tokens)
		all = append(all, strings.Join(tokens[:n], " "))
		tokens = tokens[n:]
	}
	return all
}

// countCommandTokens returns the length of the command at the start of tokens, up to the word after its last flag. It
// returns 1 if tokens does not start with a command.
func countCommandTokens(tokens []string) int {
	const mostArguments = 3 // the limit of positional arguments between two flags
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
