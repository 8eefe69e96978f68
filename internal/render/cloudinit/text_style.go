package cloudinit

import (
	"strconv"
	"strings"

	"muster/internal/render/payload"
)

// textStyle is a way to write the texts of user-data. Both forms are ASCII, because Python's MIME parser, which cloud-init uses,
// changes other characters.
type textStyle struct {
	// isText reports whether a file is written as a string. Others are in base64.
	isText func(contents []byte) bool
	// appendValue writes a key at the depth of entryIndent, and its value.
	appendValue func(to []byte, key string, value text) []byte
	// entries and values have the results for large files.
	entries payload.Cache[writeFile]
	values  payload.Cache[[]byte]
}

var (
	// plainStyle encodes only binaries.
	plainStyle = &textStyle{isText: payload.IsText, appendValue: appendReadableValue}
	// compactStyle also encodes the texts that the simplest literal block cannot carry.
	compactStyle = &textStyle{isText: payload.Plain[[]byte], appendValue: appendCompactValue}
)

// appendCompactValue writes a key and its value like text.MarshalYAML. For ASCII the escapes of a Go string are those of
// YAML. Bytes that are not UTF-8 would differ, but no text has them.
func appendCompactValue(to []byte, key string, value text) []byte {
	to = append(to, key...)
	if !payload.Plain(value) {
		return append(strconv.AppendQuoteToASCII(to, string(value)), '\n')
	}
	return appendLiteralBlock(to, string(value))
}

// appendReadableValue writes a key and its value, with a line of YAML for each line of the value.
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

// fitsLiteralBlock reports whether a text is printable ASCII and tabs, and has more than line feeds. White space at the end of a line
// needs quotes, because nobody sees it in a block, and editors remove it.
func fitsLiteralBlock(s string) bool {
	for line := range strings.SplitSeq(s, "\n") {
		if strings.HasSuffix(line, " ") || strings.HasSuffix(line, "\t") {
			return false
		}
	}
	needsEscape := func(r rune) bool { return (r < ' ' && r != '\n' && r != '\t') || r > '~' }
	return !strings.ContainsFunc(s, needsEscape) && strings.Trim(s, "\n") != ""
}

// appendLiteralBlock writes a literal block.
func appendLiteralBlock(to []byte, s string) []byte {
	to = append(to, '|')
	if s[0] == ' ' || s[0] == '\t' || s[0] == '\n' {
		to = append(to, '2') // the indentation, which readers would take from the first line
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

// appendQuotedLines writes a string in double quotes. A backslash at the end of a line joins it with the next one, without the
// blanks that this begins with.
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
