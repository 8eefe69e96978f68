package main

import (
	"bytes"
	"compress/gzip"
	"io"

	"github.com/spf13/cobra"
)

type rendezvousCommand struct{ *services }

func newRendezvousCommand(s *services) *cobra.Command {
	cmd := &rendezvousCommand{services: s}
	return &cobra.Command{
		Use:   "rendezvous amd64|arm64 >FILE",
		Short: "Write the rendezvous binary that control planes run",
		Long: `rendezvous writes the control planes' binary for one architecture to standard output. New machines get it with their
boot config, and running ones from gen apply. Use this command to copy it to a control plane or a web server yourself:

  gen rendezvous amd64 >rendezvous-amd64`,
		Args: requireArgumentCount(1, 1, "one architecture, amd64 or arm64"),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return []cobra.Completion{"amd64", "arm64"}, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: cmd.run,
	}
}

func (cmd *rendezvousCommand) run(_ *cobra.Command, args []string) error {
	if args[0] != "amd64" && args[0] != "arm64" {
		return wrongUsage("there is no rendezvous binary for %q: use amd64 or arm64", args[0])
	}
	packed, err := cmd.proc.rendezvousBinary(args[0])
	if err != nil {
		return err
	}
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	_, err = io.Copy(cmd.ui.stdout, plain)
	return err
}
