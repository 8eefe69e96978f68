package templates

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
)

// The first lines of a script that is joined from templates, in each of its forms.
const (
	shebang         = "#!/bin/bash"
	compactHeader   = "# gen show prints this file with its comments."
	commentedHeader = "# gen made this file from its templates. The machine's settings are in /etc/muster/node.conf."
)

// ScriptVariants are the two texts of a script, which bash takes for the same. Nobody may change them.
type ScriptVariants struct {
	// Compact has no indentation, comments or blank lines. Plans have this one.
	Compact   []byte
	Commented []byte
}

// variantsCache has the results of VariantsOf, because a thousand machines have only a few different scripts.
var variantsCache = struct {
	sync.Mutex
	byText map[string]ScriptVariants
}{byText: map[string]ScriptVariants{}}

// VariantsOf takes muster.sh or the script of the renewal in either form. Any other text is both of its forms. So is a
// script that was edited, or that another gen has made.
func VariantsOf(text []byte) ScriptVariants {
	if !hasHeader(text, compactHeader) && !hasHeader(text, commentedHeader) {
		return ScriptVariants{text, text}
	}
	variantsCache.Lock()
	defer variantsCache.Unlock()
	if forms, known := variantsCache.byText[string(text)]; known {
		return forms
	}
	body := rebuildScriptBody(text)
	forms := ScriptVariants{textOf(compactScript(body)), textOf(commentedScript(body))}
	if !bytes.Equal(text, forms.Compact) && !bytes.Equal(text, forms.Commented) {
		forms = ScriptVariants{text, text}
	}
	variantsCache.byText[string(text)] = forms
	return forms
}

// LineOrigins returns the lines of a script that VariantsOf knows, with the templates that they come from.
func LineOrigins(script []byte) ([]Line, error) {
	form := compactScript
	if hasHeader(script, commentedHeader) {
		form = commentedScript
	}
	lines := form(rebuildScriptBody(script))
	if !bytes.Equal(textOf(lines), script) {
		return nil, errors.New("the script was made with the templates of another gen")
	}
	return lines, nil
}

func hasHeader(text []byte, header string) bool {
	return bytes.HasPrefix(text, []byte(shebang+"\n"+header+"\n"))
}

// rebuildScriptBody returns muster.sh with the steps that a script lists, or the script of the renewal if it has no list.
func rebuildScriptBody(script []byte) []Line {
	_, list, found := strings.Cut(string(script), "\n"+stepList)
	if !found {
		return renewalScriptBody()
	}
	list, _, _ = strings.Cut(list, ")\n")
	labels := strings.Fields(list)
	isAbsent := func(s Step) bool { return !slices.Contains(labels, s.label()) }
	body, _ := join(slices.DeleteFunc(slices.Clone(Steps), isAbsent)) // each of Steps exists
	return body
}

func compactScript(body []Line) []Line {
	return append([]Line{{Text: shebang}, {Text: compactHeader}}, compactLines(body)...)
}

func commentedScript(body []Line) []Line {
	return append([]Line{{Text: shebang}, {Text: commentedHeader}}, body...)
}

// templateLines returns the lines of a template, or nil if there is none. It leaves out the name of the shell, which
// shellcheck takes only at the top of a file.
func templateLines(file string) (lines []Line) {
	text, err := FS.ReadFile(file)
	if err != nil {
		return nil
	}
	for i, line := range strings.Split(strings.TrimSuffix(string(text), "\n"), "\n") {
		if !strings.HasPrefix(line, "# shellcheck shell=") {
			lines = append(lines, Line{line, file, i + 1})
		}
	}
	return lines
}

// templateSection returns the lines of a template below its name.
func templateSection(file string) []Line {
	return append([]Line{{}, {Text: "# ---- " + file}}, templateLines(file)...)
}

// compactTemplateLines returns the lines of a template in the compact form.
func compactTemplateLines(file string) []Line { return compactLines(templateLines(file)) }

func compactLines(lines []Line) (kept []Line) {
	for _, l := range lines {
		l.Text = compactLine(l.Text)
		if l.Text != "" {
			kept = append(kept, l)
		}
	}
	return kept
}

// compactLine returns a line of a template in the compact form, or "" for a comment or a blank line. It keeps shellcheck's
// directives, so that the result passes shellcheck too. A test makes sure that no template has a string or
// here-document over several lines, or a string with " # ".
func compactLine(line string) string {
	code, _, _ := strings.Cut(strings.TrimSpace(line), " # ")
	if strings.HasPrefix(code, "#") && !strings.HasPrefix(code, "# shellcheck disable=") && code != "# shellcheck source=/dev/null" {
		return ""
	}
	return code
}

// RestoreComments returns any of Muster's scripts with its comments, also those that only boot configs without room have.
func RestoreComments(text []byte) []byte {
	switch {
	case bytes.Equal(text, FetcherScript()):
		return embedded("scripts/fetch-scripts.sh")
	case bytes.Equal(text, BundleFetcherScript()):
		return embedded("scripts/fetch-bundle.sh")
	}
	return VariantsOf(text).Commented
}
