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

// tabIndentPattern matches a tab in the indentation of a line, or behind the dash of an item.
var tabIndentPattern = regexp.MustCompile(`^[ -]*\t`)

var yamlErrorPrefixPattern = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)

// iniFilePattern matches a text that begins, after comments, with the head of a section or with a host of Ansible and its
// variables.
var iniFilePattern = regexp.MustCompile(`^\s*([#;].*\n\s*)*(\[[A-Za-z0-9_.:-]+\]|[A-Za-z0-9_.-]+([ \t]+[a-z_]+=\S+)+)[ \t]*\r?\n`)

// explainSyntaxError turns yaml.v3's error into a problem. foreign is the advice about a file of another kind.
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
		line-- // the error of an end of file is reported behind the last line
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
	if strings.HasPrefix(text, "unknown anchor") { // its name may be a password without quotes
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

// friendlyYAMLErrors are plain words for yaml.v3's errors about frequent mistakes.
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

// inlineListItemPattern matches the dash of an item in the line of its key.
var inlineListItemPattern = regexp.MustCompile(`^[ -]*[A-Za-z][A-Za-z0-9_]*: +-([ \r\n]|$)`)

// unclosedQuoteMessage is yaml.v3's error for a text that ends inside quotes.
const unclosedQuoteMessage = "found unexpected end of stream"

// syntaxErrorMessage returns yaml.v3's error for the text of some lines, without the place; "" if there is none.
func syntaxErrorMessage(lines ...[]byte) string {
	var ignored yaml.Node
	err := yaml.Unmarshal(bytes.Join(lines, nil), &ignored)
	if err == nil {
		return ""
	}
	text, _ := splitYAMLError(err)
	return text
}

// findUnclosedQuoteLine returns the line with the quote that is still open where the last of some lines begins, or 0. The next
// quote in the file closes it, so yaml.v3 reports the error behind that one.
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
	// leadingIndicatorPattern matches a character that has a meaning of its own at the beginning of a value.
	leadingIndicatorPattern = regexp.MustCompile("((?:^[ -]|[:-] |[\\[{,]) *)([*&%@`])")
	// keyColonPattern matches a colon that makes the text before it a key.
	keyColonPattern = regexp.MustCompile(`:([ \t\r\n]|$)`)
)

// suggestMissingQuotes says what needs quotes in the last of some lines, which fail with an error. It returns "" if the
// lines would fail in the same way with these quotes.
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
			if strings.Contains(text, "','") { // between braces or brackets
				return "add a comma between the keys, or " + quotes
			}
			return quotes
		}
	}
	return ""
}

// noBreakSpacePattern matches a no-break space where YAML needs a plain one: in the indentation, or behind a colon or
// dash.
var noBreakSpacePattern = regexp.MustCompile(`^[ -]*(\x{a0}|[A-Za-z0-9_./-]+: *\x{a0})`)

// findNoBreakSpace looks for a no-break space at a line with a syntax error, and at the last line before it that is not
// empty. A value can go on in the next line, and yaml.v3 then reports the error there.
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

// splitYAMLError splits yaml.v3's message from the line number in front of it. For the first line there is no number.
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

// maxReparseBytes limits how many bytes findSyntaxErrorLine reads again.
const maxReparseBytes = 1 << 20

// findSyntaxErrorLine finds the line of a syntax error. yaml.v3 reports where the block around it begins, and counts from 0 or
// from 1. The right line is the first one up to which the text fails in the same way.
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

// isContentLine reports whether a line has more than blanks and a comment.
func isContentLine(line []byte) bool {
	text := bytes.TrimSpace(line)
	return len(text) > 0 && text[0] != '#'
}

// missingSpacePattern matches a key whose colon has no space after it.
var missingSpacePattern = regexp.MustCompile(`^([ -]*[A-Za-z][A-Za-z0-9_]*:)([^ \t\r\n/].*\s*)$`)

const missingSpaceMessage = "a space is missing after the colon"

func missingSpaceAdvice(key string) string { return "use " + key + ": with a space before the value" }

// lacksSpaceAfterColon reports whether a text begins with a key of a structure and a colon that has no space after it.
func lacksSpaceAfterColon(text string, fields map[string]reflect.StructField) (key string, lacks bool) {
	key, _, colon := strings.Cut(text, ":")
	_, known := fields[key]
	return key, colon && known
}

// findWhitespaceMistake looks for a mistake that YAML reports some lines later: a key without a space after its colon, or a line that is
// indented as few others are. It tries each mend at the last lines up to the error. If several of them help, the line whose
// indentation the file uses least is wrong.
func findWhitespaceMistake(lines [][]byte, line int) (found problem.Problem, ok bool) {
	near := []int{} // the lines to try, the last first
	// uses has how many lines have an indentation. Of two that are as rare, the odd number is the mistake.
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
		var wanted []int // indentations that would do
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

// listItemKeyIndent returns where the keys of an item begin, if a key after some lines is below the dash of that item; else 0.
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

// maxLinesToTryFixing is how many lines misplaced tries to mend.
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
