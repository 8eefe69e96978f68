package main

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/generate"
	"muster/internal/inspect/diff"
	"muster/internal/inspect/golden"
	"muster/internal/project"
)

// errOutdated ends a run of gen golden -check that has shown differences.
var errOutdated = errors.New("the golden files differ")

type goldenFlags struct {
	folder, against string
	check           bool
}

type goldenCommand struct {
	*services
	flags goldenFlags
}

func newGoldenCommand(s *services) *cobra.Command {
	cmd := &goldenCommand{services: s}
	c := &cobra.Command{
		Use:   "golden -spec cluster.yaml -out golden/ [-check] [-against REF]",
		Short: "Write or check golden files, for review in pull requests",
		Long: `golden writes a few text files that describe what the machines get. Commit them, so that a pull request shows the
effect of a change to the spec or to gen. The command needs no secrets, and replaces only this cluster's golden files.

  gen golden           # update the golden files
  gen golden -check    # print the differences, and write nothing

To fail on a breaking change too:

  gen golden -strict -check -against origin/main

A breaking change is one that would harm a running cluster. golden finds it by comparing with the previous golden files.
-against reads those from a git commit, or from the last later commit with the line "Cluster-change: meant" in its message.

Credentials, passwords, files that are not world-readable, and private inputs (docs/redaction.md) are REDACTED.
Other secrets are recognised only by their name or format, so read the files before you first commit them. See docs/review.md.

Exit codes: 0 success, 1 an invalid spec, 2 wrong usage, 3 any other error, 4 -check found differences.`,
		Args: noArguments,
		RunE: cmd.run,
	}
	cmd.files.specFlag(c)
	cmd.ui.formatFlag(c)
	c.Flags().StringVar(&cmd.flags.folder, "out", project.UsualGolden, "directory of the golden files")
	c.Flags().BoolVar(&cmd.flags.check, "check", false, "compare, and write nothing")
	c.Flags().StringVar(&cmd.flags.against, "against", "", "git commit whose golden files describe the running cluster")
	c.Flags().BoolVar(&cmd.files.publicSpec, "public-spec", false, "show the texts of every -spec, also of a private one")
	c.Flags().BoolVar(&cmd.files.strict, "strict", false, "treat warnings as errors")
	return c
}

func (cmd *goldenCommand) run(c *cobra.Command, _ []string) error {
	if c.Flags().Changed("against") && (cmd.flags.against == "" || strings.HasPrefix(cmd.flags.against, "-")) {
		return wrongUsage("-against is empty: specify a branch or a tag, such as origin/main")
	}
	return cmd.writeGolden(c.Context(), cmd.flags)
}

func (cmd *goldenCommand) writeGolden(ctx context.Context, flags goldenFlags) error {
	folder := cmd.proc.path(flags.folder)
	if folder == "" {
		return wrongUsage("-out is empty: specify a directory")
	}
	cmd.ui.holdWarnings()
	var g project.Golden
	result, err := cmd.files.reported(func(problems *problem.List) (_ *generate.Result, err error) {
		p := cmd.files.project()
		p.Against = flags.against
		g, err = p.Golden(ctx, folder, problems)
		return g.Result, err
	})
	again := cmd.goldenCommand(folder)
	if errors.Is(err, errProblems) && g.Dangerous {
		cmd.ui.warn("-strict fails on a breaking change. If it is intended, update the golden files, and commit them "+
			"with the line %q in the message:\n  %s", project.MeantLine, again)
	}
	if err != nil {
		return err
	}
	cmd.ui.tellExposure(g.Exposure)
	if len(g.Changes) == 0 && !flags.check {
		if err := g.WriteRecord(folder); err != nil {
			return err
		}
	}
	switch {
	case len(g.Changes) == 0:
		cmd.ui.done("%s is up to date: %s", folder, count(result))
		return cmd.printGoldenResult(folder, nil, false)
	case flags.check && cmd.ui.resultAsJSON:
		return cmp.Or(cmd.printGoldenResult(folder, g.Changes, false), errOutdated)
	case flags.check:
		return cmd.showGolden(g, folder, again)
	}
	changes, err := g.Files.Write(folder)
	if err != nil {
		return err
	}
	if err := g.WriteRecord(folder); err != nil {
		return err
	}
	if len(result.FilesRead) > 0 {
		cmd.ui.warn("the golden files include the contents of %s",
			terminal.Escaped(strings.Join(result.FilesRead, ", ")))
	}
	cmd.ui.done("wrote %s: %s; %s changed", folder, count(result), number(len(changes), "file"))
	cmd.ui.suggest("review the files, and then add them to your commit", "git add "+shell.Word(folder))
	return cmd.printGoldenResult(folder, changes, true)
}

// goldenCommand is what to type to write the golden files.
func (cmd *goldenCommand) goldenCommand(folder string) string {
	words := []string{"golden"}
	if folder != cmd.proc.path(project.UsualGolden) {
		words = append(words, "-out", folder)
	}
	if cmd.files.publicSpec {
		words = append(words, "-public-spec")
	}
	return cmd.hints.command(words...)
}

func (cmd *goldenCommand) printGoldenResult(folder string, changes []golden.Change, written bool) error {
	if !cmd.ui.resultAsJSON {
		return nil
	}
	files := []object{}
	for _, c := range changes {
		files = append(files, object{"file": c.Name, "diff": c.Diff(folder)})
	}
	return cmd.ui.encode(object{"out": folder, "written": written, "changes": files})
}

// showGolden prints how the golden files differ.
func (cmd *goldenCommand) showGolden(g project.Golden, folder, again string) error {
	changes := g.Changes
	if g.Files.IsFirst(changes) {
		cmd.ui.warn("%s has no golden files", folder)
		cmd.ui.next("create them, and then commit them", again)
		return errOutdated
	}
	var text strings.Builder
	for _, c := range changes {
		text.WriteString(c.Diff(folder))
	}
	if err := diff.PrintUnified(cmd.ui.stdout, text.String(), terminal.Colors(cmd.ui.stdout)); err != nil {
		return err
	}
	cmd.ui.warn("%s differs in %s", folder, number(len(changes), "file"))
	cmd.ui.next("if the change is intended, update and commit the golden files", again)
	return errOutdated
}
