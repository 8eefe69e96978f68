// Package reflow fits plain text to the width of a terminal. Messages, plans and tables are written once, for logs and
// pipes, with one long line for each item. This package breaks those lines, and changes only white space.
package reflow

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// minTextWidth is the narrowest column that running text is wrapped into.
const minTextWidth = 30

var colorCodePattern = regexp.MustCompile("\x1b\\[[0-9;]*m")

func visibleLength(text string) int {
	if strings.Contains(text, "\x1b") {
		text = colorCodePattern.ReplaceAllString(text, "")
	}
	return utf8.RuneCountInString(text)
}

// FitToWidth wraps the lines of a text at words, and narrows its tables. A command is never broken, because a pasted half could
// act on another cluster. So a line stays too long if a command or a single word is.
func FitToWidth(text string, width int) string {
	var fitted []string
	for lines := strings.Split(text, "\n"); len(lines) > 0; {
		if t, isTable := parseTable(lines); isTable {
			fitted = append(fitted, t.fitToWidth(width)...)
			lines = lines[len(t.lines):]
			continue
		}
		fitted = append(fitted, fitLine(lines[0], width)...)
		lines = lines[1:]
	}
	return strings.Join(fitted, "\n")
}

// labelPattern matches the start of a line that its continuation lines are indented past: a name that is followed by two spaces,
// the mark of a list item, or only indentation.
var labelPattern = regexp.MustCompile(`^ *\S(?:\S| \S)*  +|^ *(?:- |==> )?`)

func fitLine(line string, width int) []string {
	if visibleLength(line) <= width || isCode(line) {
		return []string{line}
	}
	prefix := labelPattern.FindString(line)
	text := line[len(prefix):]
	if width-visibleLength(prefix) < minTextWidth { // the label is long, such as a list of machines
		indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
		return append(wrapLines(indent, indent, prefix, width), wrapLines(indent+"    ", indent+"    ", text, width)...)
	}
	return wrapLines(prefix, strings.Repeat(" ", max(visibleLength(prefix), 2)), text, width)
}

// WrapHanging wraps one paragraph after a prefix, and aligns the further lines with the first word.
func WrapHanging(prefix, text string, width int) string {
	return strings.Join(wrapLines(prefix, strings.Repeat(" ", visibleLength(prefix)), text, width), "\n")
}

func wrapLines(first, indent, text string, width int) []string {
	var lines []string
	line, isEmpty := first, true
	for _, word := range splitUnbreakableWords(text) {
		switch {
		case isEmpty:
			line += word
		case visibleLength(line)+1+visibleLength(word) > width:
			lines = append(lines, line)
			line = indent + word
		default:
			line += " " + word
		}
		isEmpty = false
	}
	if strings.HasSuffix(text, " ") && !strings.HasSuffix(text, "  ") { // as after a question
		line += " "
	}
	return append(lines, line)
}

// WrapParagraphs wraps a text whose paragraphs already have line breaks, such as help. Indented lines stay as they are.
func WrapParagraphs(text string, width int) string {
	var out, paragraph []string
	flush := func() {
		if len(paragraph) > 0 {
			out = append(out, WrapHanging("", strings.Join(paragraph, " "), width))
		}
		paragraph = nil
	}
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" || strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t") {
			flush()
			out = append(out, line)
			continue
		}
		paragraph = append(paragraph, line)
	}
	flush()
	return strings.Join(out, "\n")
}
