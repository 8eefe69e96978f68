package redact

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/urltext"
)

// Error and warning messages have no redacted version to compare with. This file therefore redacts a message by
// searching it for the values of the private inputs.

// commonWordPattern matches short words and numbers that may occur in any message. Hiding them would garble the
// message.
var commonWordPattern = regexp.MustCompile(`^(.{0,3}|[A-Z]?[a-z]{1,12}|\d{1,5})$`)

// PrivateValues holds the individual lines of the spec's private values, longest first.
type PrivateValues []string

// NewPrivateValues splits the private texts into lines, and drops the lines that also occur in the public text.
func NewPrivateValues(texts []string, public string) (all PrivateValues) {
	for line := range lineSet(strings.Join(texts, "\n")) {
		if line = strings.TrimSpace(line); !strings.Contains(public, line) {
			all = append(all, line)
		}
	}
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return all
}

// Hide replaces the private values in a message with Mark.
func (values PrivateValues) Hide(message string) string {
	for _, value := range values {
		if !commonWordPattern.MatchString(value) {
			message = strings.ReplaceAll(message, value, Mark)
			message = strings.ReplaceAll(message, urltext.Hide(value), Mark)
		}
	}
	return message
}

// PrivateWords is the set of words in a private file. It redacts messages about that file, which may quote any part of
// it.
type PrivateWords map[string]bool

var (
	wordPattern         = regexp.MustCompile(`[^` + regexp.QuoteMeta(wordSeparators) + `]+`)
	quotedStringPattern = regexp.MustCompile(`"(\\.|[^"\\])*"`)
	// keyOrCommentPattern matches a YAML key or a comment line.
	keyOrCommentPattern = regexp.MustCompile(`(?m)(^[ \t-]*|[{,]\s*)"?[\w./-]+"?:(\s|$)|^[ \t]*# .*`)
)

// NewPrivateWords returns the words that occur in the private text but not in the public text. The private text need
// not be valid YAML. YAML keys are excluded, because messages need them to locate a problem.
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

// Hide replaces the private words in a message with Mark. A word that matches commonWordPattern is replaced only
// inside quotes.
func (words PrivateWords) Hide(message string) string {
	message = quotedStringPattern.ReplaceAllStringFunc(message, func(part string) string {
		text, _ := strconv.Unquote(part) // search both the quoted and the unquoted form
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

// matches reports whether a word is private, or is a long substring of a private word. Substrings matter because
// messages truncate values and suggest corrected spellings.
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
