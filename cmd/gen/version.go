package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"muster/internal/rendezvous/binaries"
)

func (o *options) version() *cobra.Command {
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version of gen, its commit and the commit's date",
		Args:  noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			if o.resultAsJSON {
				return o.encode(o.release)
			}
			_, err := fmt.Fprintf(o.stdout, "gen %s\n", c.Root().Version)
			return err
		},
	}
	o.formatFlag(c)
	return c
}

func (o *options) licenses() *cobra.Command {
	return &cobra.Command{
		Use:   "licenses",
		Short: "Print the licences of everything that gen contains",
		Args:  noArguments,
		RunE: func(*cobra.Command, []string) error {
			text, err := binaries.Notices()
			if err != nil {
				return err
			}
			_, err = o.stdout.Write(text)
			return err
		},
	}
}
