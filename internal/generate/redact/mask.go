package redact

import (
	"slices"
	"strings"
)

// Mask decides what may be printed of a real text: only the lines that its public version has too.
type Mask struct {
	publicLines map[string]bool
	// publicOnlyLines are the lines that only the public version has.
	publicOnlyLines []string
	hasPrivateLines bool
}

// NewMask compares a text with its public version, which is usually the same file of the redacted render.
func NewMask(text, public string) Mask {
	m := Mask{publicLines: lineSet(public)}
	own := lineSet(text)
	for line := range strings.Lines(public) {
		if line = strings.TrimRight(line, "\r\n"); !own[line] {
			m.publicOnlyLines = append(m.publicOnlyLines, line)
		}
	}
	for line := range own {
		m.hasPrivateLines = m.hasPrivateLines || !m.publicLines[line]
	}
	return m
}

func lineSet(text string) map[string]bool {
	set := map[string]bool{"": true}
	for line := range strings.Lines(text) {
		set[strings.TrimRight(line, "\r\n")] = true
	}
	return set
}

// PrivateLineNumbers returns the numbers of the lines of a text that its public version lacks, counted from 1.
func PrivateLineNumbers(text, public string) (numbers []int) {
	known := lineSet(public)
	for i, line := range slices.Collect(strings.Lines(text)) {
		if !known[strings.TrimRight(line, "\r\n")] {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// RemoveLines removes the result of PrivateLineNumbers from a text.
func RemoveLines(text string, numbers []int) string {
	lines := slices.Collect(strings.Lines(text))
	for _, n := range numbers {
		if 1 <= n && n <= len(lines) {
			lines[n-1] = ""
		}
	}
	return strings.Join(lines, "")
}

// HasPrivateLines reports whether the text has a line that is not public.
func (m Mask) HasPrivateLines() bool { return m.hasPrivateLines }

// ApplyToLine returns a public line unchanged. Any other line keeps only the words at its start and end that it shares with the
// most similar counterpart, such as the name of a variable.
func (m Mask) ApplyToLine(line string) string {
	body := strings.TrimRight(line, "\r\n")
	if m.publicLines[body] {
		return line
	}
	var start, end int
	for _, other := range m.publicOnlyLines {
		if s, e := commonPrefixAndSuffix(body, other); s+e > start+end {
			start, end = s, e
		}
	}
	if start+end == len(body) {
		return line
	}
	return body[:start] + Mark + line[len(body)-end:]
}

// ApplyToText masks each line. Consecutive lines that are completely hidden become one, so that their number is hidden too.
func (m Mask) ApplyToText(text string) string {
	var out strings.Builder
	skipping := false
	for line := range strings.Lines(text) {
		line = m.ApplyToLine(line)
		rest := strings.TrimSpace(line)
		if skipping && (rest == Mark || rest == "") {
			continue
		}
		skipping = rest == Mark
		out.WriteString(line)
	}
	return out.String()
}

// commonPrefixAndSuffix returns the lengths of the common prefix and suffix, in whole words. A part of a word would reveal the first
// characters of a secret.
func commonPrefixAndSuffix(a, b string) (prefix, suffix int) {
	shorter := min(len(a), len(b))
	for n := 1; n <= shorter && a[n-1] == b[n-1]; n++ {
		if isWordBoundary(a, n) && isWordBoundary(b, n) {
			prefix = n
		}
	}
	for n := 1; prefix+n <= shorter && a[len(a)-n] == b[len(b)-n]; n++ {
		if isWordBoundary(a, len(a)-n) && isWordBoundary(b, len(b)-n) {
			suffix = n
		}
	}
	return prefix, suffix
}

// wordSeparators end a word.
const wordSeparators = " \t\r\n\"'`=:;,/\\?&@|()[]{}<>"

func isWordBoundary(text string, at int) bool {
	return at == 0 || at == len(text) || strings.ContainsAny(text[at-1:at+1], wordSeparators)
}
