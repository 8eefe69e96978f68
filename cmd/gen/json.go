package main

import (
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"
)

// problemsFormatCommands are the commands whose -format json prints the problems of the spec, as editors and scripts
// expect. Only -json prints their result. For all other commands the two flags mean the same.
var problemsFormatCommands = []string{"gen", "render", "kubeconfig", "reopen", "revoke", "restore", "serve"}

// addFormatFlag is for a command with a result, which it hands to printResult. The help shows only -json.
func (ui *printer) addFormatFlag(c *cobra.Command) {
	c.Flags().StringVar(&ui.format, "format", "text", "text or json")
	c.Flags().Lookup("format").Hidden = true
}

// addJSONFlag gives -json to a command that has -format.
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
		ui.resultAsJSON = *request || (ui.format == "json" && !slices.Contains(problemsFormatCommands, c.Name()))
		return run(c, args)
	}
}

func (ui *printer) printsProblemsAsJSON() bool { return ui.format == "json" && !ui.resultAsJSON }

// jsonObject is a result that needs no type of its own.
type jsonObject map[string]any

// printResult prints the result of a command if JSON is asked for. People get it from the messages.
func (ui *printer) printResult(value any) error {
	if !ui.resultAsJSON {
		return nil
	}
	return ui.printJSON(value)
}

// printJSON writes the result in a format for programs.
func (ui *printer) printJSON(value any) error {
	enc := json.NewEncoder(ui.stdout)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(value)
}

// emptyIfNil makes JSON have [] for a list without items, and not null.
func emptyIfNil[T any](list []T) []T { return append([]T{}, list...) }
