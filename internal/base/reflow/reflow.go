// Package reflow fits plain text to the width of a terminal. Messages, plans and tables are written once, for logs and
// pipes, with one long line for each item. This package breaks those lines, and changes only white space.
package reflow

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// minText is the narrowest column that running text is wrapped into.
const minText = 30

var colorCode = regexp.MustCompile("\x1b\\[[0-9;]*m")

func length(text string) int {
	if strings.Contains(text, "\x1b") {
		text = colorCode.ReplaceAllString(text, "")
	}
	return utf8.RuneCountInString(text)
}

// Fit wraps the lines of a text at words, and narrows its tables. A command is never broken, because a pasted half could
// act on another cluster. So a line stays too long if a command or a single word is.
func Fit(text string, width int) string {
	var fitted []string
	for lines := strings.Split(text, "\n"); len(lines) > 0; {
		if t, isTable := tableAt(lines); isTable {
			fitted = append(fitted, t.fit(width)...)
			lines = lines[len(t.lines):]
			continue
		}
		fitted = append(fitted, fitLine(lines[0], width)...)
		lines = lines[1:]
	}
	return strings.Join(fitted, "\n")
}

// label matches the start of a line that its continuation lines are indented past: a name that is followed by two spaces,
// the mark of a list item, or only indentation.
var label = regexp.MustCompile(`^ *\S(?:\S| \S)*  +|^ *(?:- |==> )?`)

func fitLine(line string, width int) []string {
	if length(line) <= width || isCode(line) {
		return []string{line}
	}
	prefix := label.FindString(line)
	text := line[len(prefix):]
	if width-length(prefix) < minText { // the label is long, such as a list of machines
		indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
		return append(hang(indent, indent, prefix, width), hang(indent+"    ", indent+"    ", text, width)...)
	}
	return hang(prefix, strings.Repeat(" ", max(length(prefix), 2)), text, width)
}

// Hang wraps one paragraph after a prefix, and aligns the further lines with the first word.
func Hang(prefix, text string, width int) string {
	return strings.Join(hang(prefix, strings.Repeat(" ", length(prefix)), text, width), "\n")
}

func hang(first, indent, text string, width int) []string {
	var lines []string
	line, isEmpty := first, true
	for _, word := range words(text) {
		switch {
		case isEmpty:
			line += word
		case length(line)+1+length(word) > width:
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

// Paragraphs wraps a text whose paragraphs already have line breaks, such as help. Indented lines stay as they are.
func Paragraphs(text string, width int) string {
	var out, paragraph []string
	flush := func() {
		if len(paragraph) > 0 {
			out = append(out, Hang("", strings.Join(paragraph, " "), width))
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
