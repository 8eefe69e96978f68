package main

import (
	"github.com/spf13/cobra"

	"muster/internal/spec"
	"muster/profiles"
)

type schemaCommand struct {
	*services
	ofProfile bool
}

func newSchemaCommand(s *services) *cobra.Command {
	cmd := &schemaCommand{services: s}
	c := &cobra.Command{
		Use:   "schema [-profile]",
		Short: "Print the JSON Schema of a spec, or of a profile, for editors",
		Long: `schema prints the JSON Schema of a spec (draft 7), with which an editor completes, explains and checks a spec while
it is written; with -profile that of a profile. Editors that use yaml-language-server take it from a first line in the file:

  gen schema >cluster.schema.json
  # yaml-language-server: $schema=cluster.schema.json

The schema knows the shape of a file; gen check also knows what it means.`,
		Args: noArguments,
		RunE: cmd.run,
	}
	c.Flags().BoolVar(&cmd.ofProfile, "profile", false, "print the schema of a profile")
	return c
}

func (cmd *schemaCommand) run(*cobra.Command, []string) error {
	text := spec.JSONSchema
	if cmd.ofProfile {
		text = profiles.JSONSchema
	}
	_, err := cmd.ui.stdout.Write(text)
	return err
}
