package redact

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/urltext"
)

// Messages have no redacted render to compare with, so they are searched for the texts of the private inputs.

// commonWordPattern matches the words that messages themselves consist of. Hiding them everywhere would garble a message.
var commonWordPattern = regexp.MustCompile(`^(.{0,3}|[A-Z]?[a-z]{1,12}|\d{1,5})$`)

// PrivateValues are the lines of private values, the longest first.
type PrivateValues []string

// NewPrivateValues splits texts into lines, and skips those that a public text contains.
func NewPrivateValues(texts []string, public string) (all PrivateValues) {
	for line := range lineSet(strings.Join(texts, "\n")) {
		if line = strings.TrimSpace(line); !strings.Contains(public, line) {
			all = append(all, line)
		}
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return all
}

// Hide returns a message without the private values.
func (values PrivateValues) Hide(message string) string {
	for _, value := range values {
		if !commonWordPattern.MatchString(value) {
			message = strings.ReplaceAll(message, value, Mark)
			message = strings.ReplaceAll(message, urltext.Hide(value), Mark)
		}
	}
	return message
}

// PrivateWords are the words of a private file, for messages about that file, which may quote any part of it.
type PrivateWords map[string]bool

var (
	wordPattern         = regexp.MustCompile(`[^` + regexp.QuoteMeta(wordSeparators) + `]+`)
	quotedStringPattern = regexp.MustCompile(`"(\\.|[^"\\])*"`)
	// keyOrCommentPattern matches a YAML key or a comment line.
	keyOrCommentPattern = regexp.MustCompile(`(?m)(^[ \t-]*|[{,]\s*)"?[\w./-]+"?:(\s|$)|^[ \t]*# .*`)
)

// NewPrivateWords returns the words of a private text that a public one lacks. The text need not be valid YAML. Keys are left
// out, because messages need them to say where a problem is.
func NewPrivateWords(private, public string) PrivateWords {
	words := PrivateWords{}
	for _, word := range wordPattern.FindAllString(keyOrCommentPattern.ReplaceAllString(private, " "), -1) {
		words[word] = true
	}
	for _, word := range wordPattern.FindAllString(public, -1) {
		delete(words, word)
	}
	return words
}

// Hide returns a message without these words. An ordinary word is hidden only in quotes.
func (words PrivateWords) Hide(message string) string {
	message = quotedStringPattern.ReplaceAllStringFunc(message, func(part string) string {
		text, _ := strconv.Unquote(part) // it is searched in both forms
		if slices.ContainsFunc(wordPattern.FindAllString(part+text, -1), words.matches) {
			return `"` + Mark + `"`
		}
		return part
	})
	return wordPattern.ReplaceAllStringFunc(message, func(word string) string {
		if !commonWordPattern.MatchString(word) && words.matches(word) {
			return Mark
		}
		return word
	})
}

// matches also finds a long part of a word, because messages shorten values and suggest corrected ones.
func (words PrivateWords) matches(word string) bool {
	if words[word] {
		return true
	}
	word = strings.ToLower(strings.TrimRight(word, ".…"))
	if len(word) < 8 || commonWordPattern.MatchString(word) {
		return false
	}
	for private := range words {
		if strings.Contains(strings.ToLower(private), word) {
			return true
		}
	}
	return false
}
