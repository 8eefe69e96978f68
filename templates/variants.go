package templates

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"sync"
)

// The header lines of an assembled script. The second line identifies the compact or the commented variant.
const (
	shebang         = "#!/bin/bash"
	compactHeader   = "# gen show prints this file with its comments."
	commentedHeader = "# gen made this file from its templates. The machine's settings are in /etc/muster/node.conf."
)

// ScriptVariants holds the compact and the commented text of a script, which behave identically in bash. The slices
// are shared, and must not be modified.
type ScriptVariants struct {
	// Compact has no indentation, comments or blank lines. plan.Build uses this variant.
	Compact   []byte
	Commented []byte
}

// variantsCache caches the results of VariantsOf, because a thousand machines share only a few distinct scripts.
var variantsCache = struct {
	sync.Mutex
	byText map[string]ScriptVariants
}{byText: map[string]ScriptVariants{}}

// VariantsOf returns both variants of muster.sh or of the certificate renewal script, given either variant. Any other
// text is returned unchanged as both variants, including a script that was edited or that another gen version
// generated.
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

// LineOrigins returns the lines of muster.sh or of the certificate renewal script, each with the template that it
// comes from.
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

// rebuildScriptBody assembles the body of muster.sh from the steps that script lists. If script has no step list, it
// returns the body of the certificate renewal script.
func rebuildScriptBody(script []byte) []Line {
	_, list, found := strings.Cut(string(script), "\n"+stepList)
	if !found {
		return renewalScriptBody()
	}
	list, _, _ = strings.Cut(list, ")\n")
	labels := strings.Fields(list)
	isAbsent := func(s Step) bool { return !slices.Contains(labels, s.label()) }
	body, _ := join(slices.DeleteFunc(slices.Clone(Steps), isAbsent)) // cannot fail, because every entry of Steps has a template
	return body
}

func compactScript(body []Line) []Line {
	return append([]Line{{Text: shebang}, {Text: compactHeader}}, compactLines(body)...)
}

func commentedScript(body []Line) []Line {
	return append([]Line{{Text: shebang}, {Text: commentedHeader}}, body...)
}

// templateLines returns the lines of a template, or nil if the template does not exist. It omits the directive
// "shellcheck shell=", which shellcheck accepts only at the top of a file.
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

// templateSection returns the lines of a template, preceded by a heading with its file name.
func templateSection(file string) []Line {
	return append([]Line{{}, {Text: "# ---- " + file}}, templateLines(file)...)
}

// compactTemplateLines returns the lines of a template without indentation, comments and blank lines.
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

// compactLine strips the indentation and the comment from a template line, and returns "" if no code remains. It keeps
// shellcheck directives, so that the result also passes shellcheck. A test ensures that no template has a multi-line
// string or here-document, or a string that contains " # ".
func compactLine(line string) string {
	code, _, _ := strings.Cut(strings.TrimSpace(line), " # ")
	if strings.HasPrefix(code, "#") && !strings.HasPrefix(code, "# shellcheck disable=") && code != "# shellcheck source=/dev/null" {
		return ""
	}
	return code
}

// RestoreComments returns the commented variant of any of Muster's scripts, including FetcherScript and
// BundleFetcherScript.
func RestoreComments(text []byte) []byte {
	switch {
	case bytes.Equal(text, FetcherScript()):
		return embedded("scripts/fetch-scripts.sh")
	case bytes.Equal(text, BundleFetcherScript()):
		return embedded("scripts/fetch-bundle.sh")
	}
	return VariantsOf(text).Commented
}
