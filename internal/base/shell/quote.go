package shell

import "strings"

// Quote returns text in single quotes, as one shell word. The text must not contain NUL. Every value in a script or in
// a suggested command must pass through Quote or QuoteIfNeeded.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// safeCharacters need no quoting, either in an argument or anywhere in an assignment.
const safeCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_@%+=:,./-"

// QuoteIfNeeded is like Quote, but returns text unchanged if it needs no quotes.
func QuoteIfNeeded(text string) string {
	if text != "" && strings.TrimLeft(text, safeCharacters) == "" {
		return text
	}
	return Quote(text)
}
