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
		Long: `schema prints the JSON Schema of a spec (draft 7), or with -profile that of a profile. Editors use it for completion,
documentation and validation. With yaml-language-server, reference it in the first line of the spec:

  gen schema >cluster.schema.json
  # yaml-language-server: $schema=cluster.schema.json

The schema covers only the structure of a file. gen check also validates its meaning.`,
		Args: rejectArguments,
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
