package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/diff"
	"muster/internal/generate"
	"muster/internal/golden"
	"muster/internal/problem"
	"muster/internal/shell"
	"muster/internal/terminal"
)

// errOutdated ends a run of gen golden -check that has shown differences.
var errOutdated = errors.New("the golden files differ")

func (o *options) golden() *cobra.Command {
	folder, check := "", false
	c := &cobra.Command{
		Use:   "golden -spec cluster.yaml -out golden/ [-check]",
		Short: "Write the output as golden files, which are readable and have no secrets, or compare with them",
		Long: `golden writes what machines get as a few text files to commit, so that a pull request shows what a new spec or a new gen
changes. It needs no secrets and makes none. Credentials, passwords, and files that not everybody may read on the machine
are REDACTED. In other text it knows a secret only by its form or name: read the files before their first commit.
It replaces only golden files of the same cluster. With -check it writes nothing, and prints the difference.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 anything else, 4 with -check the golden files differ.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error { return o.writeGolden(c.Context(), folder, check) },
	}
	c.Flags().StringVar(&o.spec, "spec", "", "the cluster spec, - for standard input (default: $"+specVariable+", else "+usualSpec+")")
	c.Flags().StringVar(&folder, "out", "golden", "folder of the golden files")
	c.Flags().BoolVar(&check, "check", false, "compare, and write nothing")
	c.Flags().BoolVar(&o.strict, "strict", false, "let warnings fail the run")
	_ = c.MarkFlagFilename("spec", "yaml", "yml") // the flag is defined above
	return c
}

func (o *options) writeGolden(ctx context.Context, folder string, check bool) error {
	if folder == "" {
		return wrongUsage("-out names no folder")
	}
	var files golden.Files
	result, err := o.reported(func(problems *problem.List) (result *generate.Result, err error) {
		files, result, err = o.project().Golden(ctx, problems)
		return result, err
	})
	if err != nil {
		return err
	}
	act := files.Write
	if check {
		act = files.Compare
	}
	changes, err := act(folder)
	switch {
	case err != nil:
		return err
	case len(changes) == 0:
		fmt.Fprintf(o.stderr, "gen: %s is up to date: %s\n", folder, count(result))
		return nil
	case !check:
		fmt.Fprintf(o.stderr, "gen: wrote %s: %s; %s changed\n", folder, count(result), number(len(changes), "file"))
		return nil
	}
	again := self() + " golden"
	if o.specNamed {
		again += " -spec " + shell.Word(o.spec)
	}
	if folder != "golden" {
		again += " -out " + shell.Word(folder)
	}
	if len(changes) == len(files.Texts) && !slices.ContainsFunc(changes, func(c golden.Change) bool { return c.Old != "" }) {
		fmt.Fprintf(o.stderr, "gen: %s has no golden files: run %s, and commit them\n", folder, again)
		return errOutdated
	}
	var text strings.Builder
	for _, c := range changes {
		text.WriteString(c.Diff(folder))
	}
	if err := diff.PrintUnified(o.stdout, text.String(), terminal.Colors(o.stdout)); err != nil {
		return err
	}
	fmt.Fprintf(o.stderr, "gen: %s differs in %s: if that is meant, run %s, and commit them\n", folder, number(len(changes), "file"), again)
	return errOutdated
}
