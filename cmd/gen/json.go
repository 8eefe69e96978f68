package main

import (
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"
)

// commandsWithJSONProblems lists the commands for which -format json prints the spec's problems, as editors and scripts
// expect. These commands print their result only with -json. For all other commands, the two flags are equivalent.
var commandsWithJSONProblems = []string{"gen", "render", "kubeconfig", "reopen", "revoke", "restore", "serve"}

// addFormatFlag adds the hidden -format flag to a command that calls printResult. The help shows only -json.
func (ui *printer) addFormatFlag(c *cobra.Command) {
	c.Flags().StringVar(&ui.format, "format", "text", "text or json")
	c.Flags().Lookup("format").Hidden = true
}

// addJSONFlag adds -json to a command that has -format.
func (ui *printer) addJSONFlag(c *cobra.Command) {
	if c.Flags().Lookup("format") == nil {
		return
	}
	request := c.Flags().Bool("json", false, "print the result as JSON on standard output")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if ui.format != "text" && ui.format != "json" {
			return wrongUsage("-format is text or json, not %q", ui.format)
		}
		if *request {
			ui.format = "json"
		}
		ui.resultAsJSON = *request || (ui.format == "json" && !slices.Contains(commandsWithJSONProblems, c.Name()))
		return run(c, args)
	}
}

func (ui *printer) printsProblemsAsJSON() bool { return ui.format == "json" && !ui.resultAsJSON }

// jsonObject is a JSON result that needs no dedicated type.
type jsonObject map[string]any

// printResult prints a command's result as JSON if the user asked for JSON. Otherwise it prints nothing, because the
// messages already contain the result.
func (ui *printer) printResult(value any) error {
	if !ui.resultAsJSON {
		return nil
	}
	return ui.printJSON(value)
}

// printJSON writes value to stdout as indented JSON.
func (ui *printer) printJSON(value any) error {
	enc := json.NewEncoder(ui.stdout)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(value)
}

// emptyIfNil returns a non-nil copy of list, so an empty list is encoded as [] rather than null.
func emptyIfNil[T any](list []T) []T { return append([]T{}, list...) }
