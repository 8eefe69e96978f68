package shell

import (
	"regexp"
	"strings"
)

// Quote returns any text without NUL as one word of a shell, in single quotes. Every value that goes into a script, or
// into a command for people to copy, passes through here.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// plain matches text that a shell reads as it is, in an argument and in every place of an assignment.
var plain = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Word is Quote without the quotes where the text needs none.
func Word(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return Quote(text)
}
