// Package urltext hides credentials in the URLs that a text contains. Start reading at Hide.
package urltext

import (
	"regexp"
	"strings"
)

// Placeholder replaces a secret. It needs no quoting in YAML, a URL or a shell.
const Placeholder = "REDACTED"

var (
	userInfoPattern     = regexp.MustCompile(`://[^/\s"]+@`)
	urlWithQueryPattern = regexp.MustCompile(`https?://[^\s"'?]+\?[^\s"']+`)
	// queryParameterPattern matches one query parameter. Group 1 is the optional "name=".
	queryParameterPattern = regexp.MustCompile(`([\w.-]+=)?[^&]+`)
)

// Hide hides the user name, the password and all query values of each URL in text. Query values may be tokens or
// signatures. Use Hide for every URL in a message.
func Hide(text string) string {
	return urlWithQueryPattern.ReplaceAllStringFunc(HideLogins(text), func(address string) string {
		location, query, _ := strings.Cut(address, "?")
		return location + "?" + queryParameterPattern.ReplaceAllString(query, "${1}"+Placeholder)
	})
}

// HideLogins replaces each character of a URL's user name and password with an asterisk. Use it if the query or the
// column positions must not change.
func HideLogins(text string) string {
	return userInfoPattern.ReplaceAllStringFunc(text, func(found string) string {
		return "://" + strings.Repeat("*", len([]rune(found))-len("://@")) + "@"
	})
}

// HasLogin reports whether text contains a URL with a user name or password.
func HasLogin(text string) bool { return userInfoPattern.MatchString(text) }
