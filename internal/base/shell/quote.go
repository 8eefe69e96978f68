package shell

import "strings"

// Quote returns any text without NUL as one word of a shell, in single quotes. Every value that goes into a script, or
// into a command for people to copy, passes through here.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// safeCharacters are the characters that a shell reads as they are, in an argument and in every place of an assignment.
const safeCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_@%+=:,./-"

// QuoteIfNeeded is Quote without the quotes where the text needs none.
func QuoteIfNeeded(text string) string {
	if text != "" && strings.TrimLeft(text, safeCharacters) == "" {
		return text
	}
	return Quote(text)
}
