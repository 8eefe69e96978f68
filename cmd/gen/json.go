package main

import (
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"
)

// formatIsForProblems are the commands whose -format json prints the problems of the spec, as editors and scripts
// expect. Only -json prints their result. For all other commands the two flags mean the same.
var formatIsForProblems = []string{"gen", "render", "kubeconfig", "reopen", "revoke", "restore", "serve"}

// formatFlag is for a command with a result, which it hands to printResult. The help shows only -json.
func (ui *printer) formatFlag(c *cobra.Command) {
	c.Flags().StringVar(&ui.format, "format", "text", "text or json")
	c.Flags().Lookup("format").Hidden = true
}

// offerJSON gives -json to a command that has -format.
func (ui *printer) offerJSON(c *cobra.Command) {
	if c.Flags().Lookup("format") == nil {
		return
	}
	asked := c.Flags().Bool("json", false, "print the result as JSON on standard output")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if ui.format != "text" && ui.format != "json" {
			return wrongUsage("-format is text or json, not %q", ui.format)
		}
		if *asked {
			ui.format = "json"
		}
		ui.resultAsJSON = *asked || (ui.format == "json" && !slices.Contains(formatIsForProblems, c.Name()))
		return run(c, args)
	}
}

func (ui *printer) problemsAsJSON() bool { return ui.format == "json" && !ui.resultAsJSON }

// object is a result that needs no type of its own.
type object map[string]any

// printResult prints the result of a command if JSON is asked for. People get it from the messages.
func (ui *printer) printResult(value any) error {
	if !ui.resultAsJSON {
		return nil
	}
	return ui.encode(value)
}

// encode writes the result in a format for programs.
func (ui *printer) encode(value any) error {
	enc := json.NewEncoder(ui.stdout)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(value)
}

// orEmpty makes JSON have [] for a list without items, and not null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }
