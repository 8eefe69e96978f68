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

// printFields prints the help for one field of the spec. If several fields match the name, it lists them instead.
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
		writeKeyTable(&text, rows)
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
		writeKeyTable(w, f.Keys)
	}
}

// formatFieldExample returns a field's example as YAML: in flow style if it fits on one line, and otherwise in block
// style.
func formatFieldExample(f field.Field) string {
	line := "  " + f.Name() + ": " + formatFlowYAML(f.Example)
	if len(line) <= helpWidth {
		return line
	}
	var block strings.Builder
	encoder := yaml.NewEncoder(&block)
	encoder.SetIndent(2)
	_ = encoder.Encode(map[string]any{f.Name(): f.Example}) // cannot fail: the value was decoded from JSON
	return "  " + strings.ReplaceAll(strings.TrimSpace(block.String()), "\n", "\n  ")
}

func writeKeyTable(w io.Writer, keys []field.Key) {
	width := 0
	for _, key := range keys {
		width = max(width, len(key.Name))
	}
	for _, key := range keys {
		writeHelpRow(w, key.Name, width, key.Summary)
	}
}

// jsonTokenPattern matches a comma or a JSON string. The match of an object key includes its colon.
var jsonTokenPattern = regexp.MustCompile(`"(?:[^"\\]|\\.)*":?|,`)

var plainKeyPattern = regexp.MustCompile(`^"([A-Za-z][\w./-]+)":$`)

// formatFlowYAML formats a value that was decoded from JSON as one line of flow-style YAML.
func formatFlowYAML(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // cannot fail: the value was decoded from JSON
	return jsonTokenPattern.ReplaceAllStringFunc(strings.TrimSpace(text.String()), func(token string) string {
		if strings.HasSuffix(token, `"`) {
			return token
		}
		return plainKeyPattern.ReplaceAllString(token, "$1:") + " "
	})
}
