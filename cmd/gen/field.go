package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/reflow"
	"muster/internal/inspect/field"
)

// printFields describes one field of the spec, or lists those that a name can mean.
func (ui *printer) printFields(found []field.Field) error {
	if ui.resultAsJSON {
		return ui.printJSON(jsonObject{"fields": found})
	}
	var text strings.Builder
	if len(found) == 1 {
		describeField(&text, found[0])
	} else {
		text.WriteString("Several fields have this name. Name one of them for more:\n")
		var rows []field.Key
		for _, f := range found {
			rows = append(rows, field.Key{Name: f.Path, Summary: f.Summary()})
		}
		writeKeys(&text, rows)
	}
	_, err := io.WriteString(ui.stdout, text.String())
	return err
}

func describeField(w io.Writer, f field.Field) {
	facts := []string{cmp.Or(strings.Join(f.Values, " | "), f.Type)}
	if f.Required {
		facts = append(facts, "required")
	}
	if f.Default != nil {
		facts = append(facts, fmt.Sprint("default: ", f.Default))
	}
	fmt.Fprintf(w, "%s\n\n", reflow.FitToWidth(f.Path+" ("+strings.Join(facts, "; ")+")", helpWidth))
	fmt.Fprintln(w, reflow.WrapHanging("  ", f.Description, helpWidth))
	fmt.Fprintf(w, "\nExample:\n%s\n", formatFieldExample(f))
	if len(f.Keys) > 0 {
		fmt.Fprint(w, "\nKeys:\n")
		writeKeys(w, f.Keys)
	}
}

// formatFieldExample writes an example that is too long for one line in block style.
func formatFieldExample(f field.Field) string {
	line := "  " + f.Name() + ": " + formatFlowYAML(f.Example)
	if len(line) <= helpWidth {
		return line
	}
	var block strings.Builder
	encoder := yaml.NewEncoder(&block)
	encoder.SetIndent(2)
	_ = encoder.Encode(map[string]any{f.Name(): f.Example}) // it was JSON before
	return "  " + strings.ReplaceAll(strings.TrimSpace(block.String()), "\n", "\n  ")
}

func writeKeys(w io.Writer, keys []field.Key) {
	width := 0
	for _, key := range keys {
		width = max(width, len(key.Name))
	}
	for _, key := range keys {
		writeHelpRow(w, key.Name, width, key.Summary)
	}
}

// jsonTokenPattern matches a string of JSON, and what follows it if it is a key, or else a comma.
var jsonTokenPattern = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?|,`)

var plainKeyPattern = regexp.MustCompile(`^"([A-Za-z][\w./-]+)":$`)

// formatFlowYAML writes a value that came from JSON on one line, as people write it in a spec.
func formatFlowYAML(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // it was JSON before
	return jsonTokenPattern.ReplaceAllStringFunc(strings.TrimSpace(text.String()), func(token string) string {
		if strings.HasSuffix(token, `"`) {
			return token
		}
		return plainKeyPattern.ReplaceAllString(token, "$1:") + " "
	})
}
