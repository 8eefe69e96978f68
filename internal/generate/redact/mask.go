package redact

import (
	"slices"
	"strings"
)

// Mask hides the private lines of a text. A line may be printed only if the text's public (redacted) version has it
// too.
type Mask struct {
	publicLines map[string]bool
	// publicOnlyLines are the lines that are in the public version but not in the real text.
	publicOnlyLines []string
	hasPrivateLines bool
}

// NewMask creates a mask by comparing a text with its public version, which is usually the same file in the redacted
// render.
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

// PrivateLineNumbers returns the 1-based numbers of the lines that are in a text but not in its public version.
func PrivateLineNumbers(text, public string) (numbers []int) {
	known := lineSet(public)
	for i, line := range slices.Collect(strings.Lines(text)) {
		if !known[strings.TrimRight(line, "\r\n")] {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// RemoveLines returns a text without the lines with the given 1-based numbers.
func RemoveLines(text string, numbers []int) string {
	lines := slices.Collect(strings.Lines(text))
	for _, n := range numbers {
		if 1 <= n && n <= len(lines) {
			lines[n-1] = ""
		}
	}
	return strings.Join(lines, "")
}

// HasPrivateLines reports whether the text has a line that the mask hides.
func (m Mask) HasPrivateLines() bool { return m.hasPrivateLines }

// ApplyToLine returns a public line unchanged, and masks a private line. A masked line keeps only the leading and
// trailing words that it shares with the most similar line in publicOnlyLines, such as the name of a variable.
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

// ApplyToText masks each line of a text. Consecutive fully hidden lines are collapsed into one, which also hides their
// number.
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

// commonPrefixAndSuffix returns the lengths of the common prefix and suffix of a and b, cut at word boundaries. A
// partial word would reveal the first characters of a secret.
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

// wordSeparators are the characters that end a word.
const wordSeparators = " \t\r\n\"'`=:;,/\\?&@|()[]{}<>"

func isWordBoundary(text string, at int) bool {
	return at == 0 || at == len(text) || strings.ContainsAny(text[at-1:at+1], wordSeparators)
}
