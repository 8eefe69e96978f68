// Package reflow wraps plain text to the width of a terminal. Messages, plans and tables are formatted for logs and
// pipes, with one long line for each item. This package breaks those lines, and changes only white space. Start
// reading at FitToWidth.
package reflow

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// minTextWidth is the narrowest column into which prose is wrapped.
const minTextWidth = 30

var colorCodePattern = regexp.MustCompile("\x1b\\[[0-9;]*m")

func visibleLength(text string) int {
	if strings.Contains(text, "\x1b") {
		text = colorCodePattern.ReplaceAllString(text, "")
	}
	return utf8.RuneCountInString(text)
}

// FitToWidth wraps text at word boundaries, and narrows its tables. It never breaks a command, because half of a
// pasted command could act on the wrong cluster. A line with a long command or word can therefore exceed width.
// Word-wrap libraries do break commands.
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

// labelPattern matches the prefix that determines a line's hanging indent: a name followed by two spaces, a list
// marker, or leading spaces.
var labelPattern = regexp.MustCompile(`^ *\S(?:\S| \S)*  +|^ *(?:- |==> )?`)

func fitLine(line string, width int) []string {
	if visibleLength(line) <= width || isCode(line) {
		return []string{line}
	}
	prefix := labelPattern.FindString(line)
	text := line[len(prefix):]
	if width-visibleLength(prefix) < minTextWidth { // a long label, such as a list of machines, gets separate lines
		indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
		return append(wrapLines(indent, indent, prefix, width), wrapLines(indent+"    ", indent+"    ", text, width)...)
	}
	return wrapLines(prefix, strings.Repeat(" ", max(visibleLength(prefix), 2)), text, width)
}

// WrapHanging wraps one paragraph with a hanging indent. The first line starts with prefix, and the other lines are
// indented by its width.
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
	if strings.HasSuffix(text, " ") && !strings.HasSuffix(text, "  ") { // keep the space at the end of a prompt
		line += " "
	}
	return append(lines, line)
}

// WrapParagraphs rewraps text whose paragraphs already contain line breaks, such as help text. Indented lines are left
// unchanged.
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
