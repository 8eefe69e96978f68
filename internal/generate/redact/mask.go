package redact

import (
	"slices"
	"strings"
)

// Mask decides what may be printed of a real text: only the lines that its public version has too.
type Mask struct {
	public map[string]bool
	// counterparts are the lines that only the public version has.
	counterparts []string
	hides        bool
}

// NewMask compares a text with its public version, which is usually the same file of the redacted render.
func NewMask(text, public string) Mask {
	m := Mask{public: lineSet(public)}
	own := lineSet(text)
	for line := range strings.Lines(public) {
		if line = strings.TrimRight(line, "\r\n"); !own[line] {
			m.counterparts = append(m.counterparts, line)
		}
	}
	for line := range own {
		m.hides = m.hides || !m.public[line]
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

// PrivateLines returns the numbers of the lines of a text that its public version lacks, counted from 1.
func PrivateLines(text, public string) (numbers []int) {
	known := lineSet(public)
	for i, line := range slices.Collect(strings.Lines(text)) {
		if !known[strings.TrimRight(line, "\r\n")] {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// WithoutLines removes the result of PrivateLines from a text.
func WithoutLines(text string, numbers []int) string {
	lines := slices.Collect(strings.Lines(text))
	for _, n := range numbers {
		if 1 <= n && n <= len(lines) {
			lines[n-1] = ""
		}
	}
	return strings.Join(lines, "")
}

// Hides reports whether the text has a line that is not public.
func (m Mask) Hides() bool { return m.hides }

// Line returns a public line unchanged. Any other line keeps only the words at its start and end that it shares with the
// most similar counterpart, such as the name of a variable.
func (m Mask) Line(line string) string {
	body := strings.TrimRight(line, "\r\n")
	if m.public[body] {
		return line
	}
	var start, end int
	for _, other := range m.counterparts {
		if s, e := sharedEnds(body, other); s+e > start+end {
			start, end = s, e
		}
	}
	if start+end == len(body) {
		return line
	}
	return body[:start] + Mark + line[len(body)-end:]
}

// Text masks each line. Consecutive lines that are completely hidden become one, so that their number is hidden too.
func (m Mask) Text(text string) string {
	var out strings.Builder
	skipping := false
	for line := range strings.Lines(text) {
		line = m.Line(line)
		rest := strings.TrimSpace(line)
		if skipping && (rest == Mark || rest == "") {
			continue
		}
		skipping = rest == Mark
		out.WriteString(line)
	}
	return out.String()
}

// sharedEnds returns the lengths of the common prefix and suffix, in whole words. A part of a word would reveal the first
// characters of a secret.
func sharedEnds(a, b string) (prefix, suffix int) {
	shorter := min(len(a), len(b))
	for n := 1; n <= shorter && a[n-1] == b[n-1]; n++ {
		if isBoundary(a, n) && isBoundary(b, n) {
			prefix = n
		}
	}
	for n := 1; prefix+n <= shorter && a[len(a)-n] == b[len(b)-n]; n++ {
		if isBoundary(a, len(a)-n) && isBoundary(b, len(b)-n) {
			suffix = n
		}
	}
	return prefix, suffix
}

// separators end a word.
const separators = " \t\r\n\"'`=:;,/\\?&@|()[]{}<>"

func isBoundary(text string, at int) bool {
	return at == 0 || at == len(text) || strings.ContainsAny(text[at-1:at+1], separators)
}
