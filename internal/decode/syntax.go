package decode

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// tabIndentPattern matches a tab in a line's indentation, or after the dash of a list item.
var tabIndentPattern = regexp.MustCompile(`^[ -]*\t`)

var yamlErrorPrefixPattern = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)

// iniFilePattern matches a file whose first non-comment line is an INI section header, or an Ansible inventory host
// with variables.
var iniFilePattern = regexp.MustCompile(`^\s*([#;].*\n\s*)*(\[[A-Za-z0-9_.:-]+\]|[A-Za-z0-9_.-]+([ \t]+[a-z_]+=\S+)+)[ \t]*\r?\n`)

// explainSyntaxError converts a yaml.v3 error to a problem with a precise position and advice. wrongFileAdvice is used
// if the file is not YAML at all.
func explainSyntaxError(err error, data []byte, wrongFileAdvice string) problem.Problem {
	if at, found := parseMaxDepthError(err); found {
		return tooDeepProblem(at)
	}
	if iniFilePattern.Match(data) {
		return problem.Problem{At: At{Line: 1, Column: 1}, Message: "this is not YAML: it looks like an INI file, such as an " +
			"inventory of Ansible", Instead: wrongFileAdvice}
	}
	text, line := splitYAMLError(err)
	lines := bytes.SplitAfter(data, []byte("\n"))
	if line = findSyntaxErrorLine(lines, line, text); len(bytes.TrimSpace(lines[line-1])) == 0 && line > 1 {
		line-- // an error at the end of the file is reported after the last line
	}
	if at, ok := findNoBreakSpace(lines, line); ok {
		return problem.Problem{At: at, Message: noBreakMessage, Instead: plainSpaces}
	}
	const generally = "look at this line and the one before it: indentation, a missing colon, an unclosed quote"
	instead := suggestMissingQuotes(lines[:line], text)
	if opened := findUnclosedQuoteLine(lines[:line]); opened > 0 || text == unclosedQuoteMessage {
		line = cmp.Or(opened, line)
		text = "a quote opens in this line and is not closed in it"
		instead = "close it in this line"
	}
	shown := bytes.TrimPrefix(lines[line-1], []byte(byteOrderMark))
	switch {
	case bytes.HasPrefix(shown, []byte("```")):
		text, instead = "three backquotes belong to the page that the text "+
			"was copied from", "remove this line, and the other one like it"
	case tabIndentPattern.Match(shown):
		instead = "indent with spaces: a tab is not indentation in YAML"
	case inlineListItemPattern.Match(shown) && text == "block sequence entries are not allowed in this context":
		instead = "start each item on its own line with a dash, or put all items in brackets: [a, b]"
	}
	if strings.HasPrefix(text, "unknown anchor") { // Hide the anchor's name, because it may be an unquoted password.
		text = "a star begins an alias here, and the file has no such value"
	}
	if instead == "" {
		if found, ok := findWhitespaceMistake(lines, line); ok {
			return found
		}
	}
	indent := len(shown) - len(bytes.TrimLeft(shown, " \t"))
	return problem.Problem{At: At{Line: line, Column: 1 + indent}, Message: "this is not YAML: " + cmp.Or(friendlyYAMLErrors[text], text),
		Instead: cmp.Or(instead, generally)}
}

// friendlyYAMLErrors maps common yaml.v3 error messages to messages that users can understand.
var friendlyYAMLErrors = map[string]string{
	"mapping values are not allowed in this context":         "a colon turns the text before it into a key, and a key is not allowed here",
	"mapping keys are not allowed in this context":           "no key can be here",
	"block sequence entries are not allowed in this context": "no item of a list can be here",
	"did not find expected key":                              "a key was expected here",
	"did not find expected node content":                     "a value was expected here",
	"did not find expected '-' indicator":                    "an item of a list, with its dash, was expected here",
	"did not find expected ',' or ']'":                       "a comma or a closing ] is missing",
	"did not find expected ',' or '}'":                       "a comma or a closing } is missing",
	"could not find expected ':'":                            "a key has no colon after it",
	"found character that cannot start any token":            "no value can start with this character",
	"found a tab character that violates indentation":        "there is a tab in the indentation",
	"did not find expected alphabetic or numeric character":  "a name was expected after * or &",
	"found unknown escape character":                         "a backslash between double quotes starts something that YAML does not know",
}

// inlineListItemPattern matches a list item on the same line as its key, as in "key: - item".
var inlineListItemPattern = regexp.MustCompile(`^[ -]*[A-Za-z][A-Za-z0-9_]*: +-([ \r\n]|$)`)

// unclosedQuoteMessage is yaml.v3's error message for input that ends inside a quoted string.
const unclosedQuoteMessage = "found unexpected end of stream"

// syntaxErrorMessage parses the lines, and returns yaml.v3's error message without the line number. It returns "" if
// the lines are valid YAML.
func syntaxErrorMessage(lines ...[]byte) string {
	var ignored yaml.Node
	err := yaml.Unmarshal(bytes.Join(lines, nil), &ignored)
	if err == nil {
		return ""
	}
	text, _ := splitYAMLError(err)
	return text
}

// findUnclosedQuoteLine returns the number of the line that opens a quote which is still unclosed at the start of the
// last line, or 0. yaml.v3 reports such an error too late, after the next quote character in the file.
func findUnclosedQuoteLine(lines [][]byte) int {
	before := len(lines) - 1
	if syntaxErrorMessage(lines[:before]...) != unclosedQuoteMessage {
		return 0
	}
	for read := 0; before > 0 && read < maxReparseBytes; before-- {
		if !bytes.ContainsAny(lines[before-1], `"'`) {
			continue
		}
		if syntaxErrorMessage(lines[:before-1]...) != unclosedQuoteMessage {
			return before
		}
		read += len(bytes.Join(lines[:before-1], nil))
	}
	return 0
}

var (
	// leadingIndicatorPattern matches a character that has a special meaning in YAML at the start of a value.
	leadingIndicatorPattern = regexp.MustCompile("((?:^[ -]|[:-] |[\\[{,]) *)([*&%@`])")
	// keyColonPattern matches a colon that YAML reads as the end of a key.
	keyColonPattern = regexp.MustCompile(`:([ \t\r\n]|$)`)
)

// suggestMissingQuotes returns advice on which value to quote in the last line. text is the parser's error message for
// the lines. It returns "" if quoting would not change the error.
func suggestMissingQuotes(lines [][]byte, text string) string {
	before, line := bytes.Join(lines[:len(lines)-1], nil), lines[len(lines)-1]
	if mark := leadingIndicatorPattern.FindSubmatch(line); mark != nil &&
		syntaxErrorMessage(before, leadingIndicatorPattern.ReplaceAll(line, []byte("${1}x"))) != text {
		return fmt.Sprintf("put quotes around the text that starts with %s", mark[2])
	}
	if first := keyColonPattern.FindIndex(line); first != nil {
		rest := line[first[1]:]
		if plain := keyColonPattern.ReplaceAll(rest, []byte(";$1")); !bytes.Equal(plain, rest) &&
			syntaxErrorMessage(before, line[:first[1]], plain) != text {
			const quotes = "quote the value that contains a colon"
			if strings.Contains(text, "','") { // The error is inside braces or brackets.
				return "add a comma between the keys, or " + quotes
			}
			return quotes
		}
	}
	return ""
}

// noBreakSpacePattern matches a no-break space (U+00A0) where YAML needs a normal space: in the indentation, or after
// a colon or dash.
var noBreakSpacePattern = regexp.MustCompile(`^[ -]*(\x{a0}|[A-Za-z0-9_./-]+: *\x{a0})`)

// findNoBreakSpace searches for a no-break space in the line of a syntax error and in the previous non-empty line. The
// previous line matters because a value can continue on the next line, where yaml.v3 then reports the error.
func findNoBreakSpace(lines [][]byte, line int) (At, bool) {
	for i, seen := line-1, 0; i >= 0 && seen < 2; i-- {
		if end := noBreakSpacePattern.FindIndex(lines[i]); end != nil {
			return At{Line: i + 1, Column: utf8.RuneCount(lines[i][:end[1]])}, true
		}
		if isContentLine(lines[i]) {
			seen++
		}
	}
	return At{}, false
}

// splitYAMLError splits a yaml.v3 error into its message and line number. yaml.v3 omits the number for line 1.
func splitYAMLError(err error) (text string, line int) {
	text, line = err.Error(), 1
	if m := yamlErrorPrefixPattern.FindStringSubmatch(text); m != nil {
		text = text[len(m[0]):]
		if m[1] != "" {
			line, _ = strconv.Atoi(m[1])
		}
	}
	return text, line
}

// maxReparseBytes limits how many bytes are parsed again in the search for the line of a syntax error.
const maxReparseBytes = 1 << 20

// findSyntaxErrorLine returns the real line of a syntax error. yaml.v3 reports the start of the enclosing block
// instead, and counts from either 0 or 1. The real line ends the shortest prefix of the file that fails with the same
// message.
func findSyntaxErrorLine(lines [][]byte, reported int, text string) int {
	reported = min(max(reported, 1), len(lines))
	size := len(bytes.Join(lines[:reported-1], nil))
	for line, read := reported, 0; line <= len(lines) && read < maxReparseBytes; line++ {
		size += len(lines[line-1])
		read += size
		if syntaxErrorMessage(lines[:line]...) == text {
			return line
		}
	}
	return reported
}

// isContentLine reports whether a line is neither blank nor a comment.
func isContentLine(line []byte) bool {
	text := bytes.TrimSpace(line)
	return len(text) > 0 && text[0] != '#'
}

// missingSpacePattern matches a key with no space after its colon.
var missingSpacePattern = regexp.MustCompile(`^([ -]*[A-Za-z][A-Za-z0-9_]*:)([^ \t\r\n/].*\s*)$`)

const missingSpaceMessage = "a space is missing after the colon"

func missingSpaceAdvice(key string) string { return "use " + key + ": with a space before the value" }

// lacksSpaceAfterColon reports whether a scalar has the form "key:value" for one of the keys in fields.
func lacksSpaceAfterColon(text string, fields map[string]reflect.StructField) (key string, lacks bool) {
	key, _, colon := strings.Cut(text, ":")
	_, known := fields[key]
	return key, colon && known
}

// findWhitespaceMistake detects two mistakes that yaml.v3 reports several lines too late: a missing space after a
// key's colon, and wrong indentation. It tries each fix on the last few lines up to the error, and parses again. If
// several fixes work, it reports the line whose indentation is rarest in the file.
func findWhitespaceMistake(lines [][]byte, line int) (found problem.Problem, ok bool) {
	near := []int{} // indexes of the lines to try, last line first
	// uses scores each indentation width by how many lines have it. In a tie, an odd width scores lower, because it is
	// more likely the mistake.
	uses := map[int]int{}
	for _, text := range lines {
		if isContentLine(text) {
			uses[countIndent(text)] += 2
		}
	}
	for i := line - 1; i >= 0 && len(near) < maxLinesToTryFixing; i-- {
		if isContentLine(lines[i]) && !bytes.ContainsRune(lines[i][:countIndent(lines[i])+1], '\t') {
			near = append(near, i)
		}
	}
	for indent := range uses {
		uses[indent] -= indent % 2
	}
	fixes := func(i int, text []byte) bool {
		fixed := slices.Clone(lines[:line])
		fixed[i] = text
		return syntaxErrorMessage(fixed...) == ""
	}
	fewest := math.MaxInt
	for _, i := range near {
		own := countIndent(lines[i])
		moved := func(indent int) []byte { return slices.Concat(bytes.Repeat([]byte(" "), indent), lines[i][own:]) }
		if indent := listItemKeyIndent(lines[:i], lines[i]); indent > 0 && fixes(i, moved(indent)) {
			return problem.Problem{At: At{Line: i + 1, Column: 1 + own}, Message: "this line starts below the dash of an item, and not " +
				"below its first key", Instead: "use " + formatSpaceCount(indent) + " in front of it"}, true
		}
		if parts := missingSpacePattern.FindSubmatch(lines[i]); parts != nil && fixes(i, slices.Concat(parts[1], []byte(" "), parts[2])) {
			return problem.Problem{At: At{Line: i + 1, Column: 1 + own}, Message: missingSpaceMessage,
				Instead: missingSpaceAdvice(strings.TrimLeft(string(parts[1][:len(parts[1])-1]), " -"))}, true
		}
		if uses[own] >= fewest {
			continue
		}
		var wanted []int // indentation widths that fix the error
		rare := false
		for _, other := range near {
			indent := countIndent(lines[other])
			if indent == own || slices.Contains(wanted, indent) {
				continue
			}
			if fixes(i, moved(indent)) {
				wanted, rare = append(wanted, indent), rare || uses[own] < uses[indent]
			}
		}
		if !rare {
			continue
		}
		slices.Sort(wanted)
		distance := func(indent int) int { return max(indent-own, own-indent) }
		nearest := distance(slices.MinFunc(wanted, func(a, b int) int { return distance(a) - distance(b) }))
		var ways []string
		for _, indent := range wanted {
			if distance(indent) == nearest {
				ways = append(ways, formatSpaceCount(indent))
			}
		}
		fewest = uses[own]
		found = problem.Problem{At: At{Line: i + 1, Column: 1 + own}, Message: fmt.Sprintf("this line starts with %s, which fits none "+
			"of the lines around it", formatSpaceCount(own)), Instead: "use " + either(ways) + " in front of it"}
	}
	return found, fewest < math.MaxInt
}

// listItemKeyIndent returns the correct indentation for a key that is wrongly aligned with the dash of its list item.
// It returns 0 if the key is not aligned with a dash. above holds the lines before the key.
func listItemKeyIndent(above [][]byte, key []byte) int {
	indent, dash := countIndent(key), []byte("- ")
	if bytes.HasPrefix(key[indent:], dash) {
		return 0
	}
	for _, line := range slices.Backward(above) {
		if !isContentLine(line) || countIndent(line) > indent {
			continue
		}
		if countIndent(line) == indent && bytes.HasPrefix(line[indent:], dash) {
			return len(line) - len(bytes.TrimLeft(line, "- "))
		}
		break
	}
	return 0
}

// maxLinesToTryFixing limits how many lines findWhitespaceMistake tries to fix.
const maxLinesToTryFixing = 6

func countIndent(line []byte) int { return len(line) - len(bytes.TrimLeft(line, " ")) }

func formatSpaceCount(n int) string {
	switch n {
	case 0:
		return "no space"
	case 1:
		return "1 space"
	default:
		return strconv.Itoa(n) + " spaces"
	}
}
