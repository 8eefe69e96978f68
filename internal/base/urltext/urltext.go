// Package urltext hides the credentials in the URLs of a text.
package urltext

import (
	"regexp"
	"strings"
)

// Placeholder takes the place of a secret. It needs no quotes in YAML, a URL or a shell.
const Placeholder = "REDACTED"

var (
	userInfoPattern     = regexp.MustCompile(`://[^/\s"]+@`)
	urlWithQueryPattern = regexp.MustCompile(`https?://[^\s"'?]+\?[^\s"']+`)
	// queryParameterPattern has the name with its equals sign, if there is one, and the value.
	queryParameterPattern = regexp.MustCompile(`([\w.-]+=)?[^&]+`)
)

// Hide hides logins and all query values, which may be tokens or signatures. Use it for every URL in a message.
func Hide(text string) string {
	return urlWithQueryPattern.ReplaceAllStringFunc(HideLogins(text), func(address string) string {
		location, query, _ := strings.Cut(address, "?")
		return location + "?" + queryParameterPattern.ReplaceAllString(query, "${1}"+Placeholder)
	})
}

// HideLogins replaces each character of a login with a star. Use it where the query or the columns must not change.
func HideLogins(text string) string {
	return userInfoPattern.ReplaceAllStringFunc(text, func(found string) string {
		return "://" + strings.Repeat("*", len([]rune(found))-len("://@")) + "@"
	})
}

// HasLogin reports whether a text has a URL with a login.
func HasLogin(text string) bool { return userInfoPattern.MatchString(text) }
