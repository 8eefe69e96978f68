package cloudinit

import (
	"strconv"
	"strings"

	"muster/internal/render/payload"
)

// textStyle defines how file contents and scripts are written in user-data. Both styles produce only ASCII, because
// cloud-init uses Python's MIME parser, which alters other characters.
type textStyle struct {
	// isText reports whether a file is written as a YAML string instead of base64.
	isText func(contents []byte) bool
	// appendValue appends a key and its value. The key must be indented by entryIndent.
	appendValue func(to []byte, key string, value text) []byte
	// entries and values cache the encodings of large files.
	entries payload.Cache[writeFile]
	values  payload.Cache[[]byte]
}

var (
	// plainStyle uses base64 only for binary files.
	plainStyle = &textStyle{isText: payload.IsText, appendValue: appendReadableValue}
	// compactStyle also uses base64 for text that does not fit the simplest YAML literal block.
	compactStyle = &textStyle{isText: payload.Plain[[]byte], appendValue: appendCompactValue}
)

// appendCompactValue appends a key and its value, formatted as text.MarshalYAML does. It uses Go's string escapes,
// which match YAML's. They would differ for invalid UTF-8, which no value contains.
func appendCompactValue(to []byte, key string, value text) []byte {
	to = append(to, key...)
	if !payload.Plain(value) {
		return append(strconv.AppendQuoteToASCII(to, string(value)), '\n')
	}
	return appendLiteralBlock(to, string(value))
}

// appendReadableValue appends a key and its value, with one YAML line for each line of the value.
func appendReadableValue(to []byte, key string, value text) []byte {
	switch s := string(value); {
	case !strings.Contains(s, "\n"):
		return appendCompactValue(to, key, value)
	case fitsLiteralBlock(s):
		return appendLiteralBlock(append(to, key...), s)
	default:
		return appendQuotedLines(append(to, key...), s)
	}
}

// fitsLiteralBlock reports whether s can be written as a YAML literal block: s has only printable ASCII, tabs and line
// feeds, and not only line feeds. Trailing white space needs quotes instead, because it is invisible and editors
// remove it.
func fitsLiteralBlock(s string) bool {
	for line := range strings.SplitSeq(s, "\n") {
		if strings.HasSuffix(line, " ") || strings.HasSuffix(line, "\t") {
			return false
		}
	}
	needsEscape := func(r rune) bool { return (r < ' ' && r != '\n' && r != '\t') || r > '~' }
	return !strings.ContainsFunc(s, needsEscape) && strings.Trim(s, "\n") != ""
}

// appendLiteralBlock appends s as a YAML literal block.
func appendLiteralBlock(to []byte, s string) []byte {
	to = append(to, '|')
	if s[0] == ' ' || s[0] == '\t' || s[0] == '\n' {
		to = append(to, '2') // State the indentation, because parsers would infer it from the first line.
	}
	if strings.HasSuffix(s, "\n\n") {
		to = append(to, '+')
	} else if !strings.HasSuffix(s, "\n") {
		to = append(to, '-')
		s += "\n"
	}
	to = append(to, '\n')
	for line := range strings.Lines(s) {
		if line != "\n" {
			to = append(to, blockIndent...)
		}
		to = append(to, line...)
	}
	return to
}

// appendQuotedLines appends s as a multi-line, double-quoted YAML string. Each line ends with a backslash, which makes
// YAML drop the line break and the next line's indentation.
func appendQuotedLines(to []byte, s string) []byte {
	to = append(to, '"')
	for line := range strings.Lines(s) {
		to = append(to, "\\\n"+blockIndent...)
		if line[0] == ' ' {
			to = append(to, '\\')
		}
		quoted := strconv.QuoteToASCII(line)
		to = append(to, quoted[1:len(quoted)-1]...)
	}
	return append(to, "\"\n"...)
}
