package main

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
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

// errGoldenOutdated is returned when gen golden -check has found and printed differences.
var errGoldenOutdated = errors.New("the golden files differ")

type goldenFlags struct {
	dir, against    string
	check, markdown bool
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

To review a pull request, and to fail on a breaking change too:

  gen golden -strict -check -against origin/main

-against compares with the golden files of a git commit, and prints a summary: what changes on which machines, and what
gen apply would restart, drain or reboot. With -markdown, standard output has only that summary and the messages.

A breaking change is one that would harm a running cluster. Its warning has an entry for check.accept, which accepts
only that change.

Credentials, passwords, files that are not world-readable, and private inputs (docs/reference/redaction.md) are REDACTED.
Other secrets are recognised only by their name or format, so read the files before you first commit them. See docs/generate/review.md.

Exit codes: 0 success, 1 an invalid spec, 2 wrong usage, 3 any other error, 4 -check found differences.`,
		Args: rejectArguments,
		RunE: cmd.run,
	}
	cmd.files.addSpecFlag(c)
	cmd.ui.addJSONFlag(c)
	c.Flags().StringVar(&cmd.flags.dir, "out", "", "directory of the golden files (default: golden, or golden-NAME for NAME.yaml)")
	c.Flags().BoolVar(&cmd.flags.check, "check", false, "compare, and write nothing")
	c.Flags().StringVar(&cmd.flags.against, "against", "", "git commit whose golden files describe the running cluster")
	c.Flags().BoolVar(&cmd.flags.markdown, "markdown", false, "print the summary of -against as Markdown")
	c.Flags().BoolVar(&cmd.files.publicSpec, "public-spec", false, "show the texts of every -spec, also of a private one")
	c.Flags().BoolVar(&cmd.files.strict, "strict", false, "treat warnings as errors")
	return c
}

func (cmd *goldenCommand) run(c *cobra.Command, _ []string) error {
	if c.Flags().Changed("against") && (cmd.flags.against == "" || strings.HasPrefix(cmd.flags.against, "-")) {
		return wrongUsage("-against is empty: specify a branch or a tag, such as origin/main")
	}
	if cmd.flags.markdown && cmd.flags.against == "" {
		return wrongUsage("-markdown needs a commit to compare with: add -against, such as -against origin/main")
	}
	if cmd.flags.markdown && cmd.ui.resultAsJSON {
		return wrongUsage("use -markdown or -json, not both")
	}
	if c.Flags().Changed("out") && cmd.flags.dir == "" {
		return wrongUsage("-out is empty: specify a directory")
	}
	return cmd.writeGolden(c.Context(), cmd.flags)
}

func (cmd *goldenCommand) writeGolden(ctx context.Context, flags goldenFlags) error {
	dir := cmd.proc.path(flags.dir)
	if dir == "" {
		dir = cmd.files.project().ChooseGoldenDir()
	}
	cmd.ui.deferWarnings()
	var g project.GoldenComparison
	var found *problem.List
	_, err := cmd.files.readSpecAndReportProblems(func(problems *problem.List) (_ *generate.Result, err error) {
		p := cmd.files.project()
		p.Against = flags.against
		found = problems
		g, err = p.CompareGolden(ctx, dir, problems)
		return g.Result, err
	})
	if err == nil {
		err = cmd.updateOrCheck(g, dir, flags)
	}
	hasVerdict := err == nil || errors.Is(err, errProblems) || errors.Is(err, errGoldenOutdated)
	isCompared := flags.against != "" && g.Files.Name != "" && hasVerdict
	if !isCompared && !flags.markdown {
		return err
	}
	if !hasVerdict || found == nil {
		return cmp.Or(diff.PrintMarkdown(cmd.ui.stdout, diff.Review{Baseline: flags.against, Verdict: verdictWithoutCheck}), err)
	}
	return cmp.Or(cmd.printReview(g, found, err), err)
}

// updateOrCheck writes the golden files, or with -check prints their differences.
func (cmd *goldenCommand) updateOrCheck(g project.GoldenComparison, dir string, flags goldenFlags) error {
	result := g.Result
	cmd.ui.warnUnignoredCredentials(g.Unignored)
	if len(g.Changes) == 0 && !flags.check {
		if err := g.WriteRecord(dir); err != nil {
			return err
		}
	}
	switch {
	case len(g.Changes) == 0:
		cmd.ui.successf("%s is up to date: %s", dir, summarizeNodesAndPools(result))
		return cmd.printGoldenResult(g, dir, nil, false)
	case flags.check && cmd.ui.resultAsJSON:
		return cmp.Or(cmd.printGoldenResult(g, dir, g.Changes, false), errGoldenOutdated)
	case flags.check:
		return cmd.printGoldenDiff(g, dir, cmd.updateCommandLine(dir))
	}
	changes, err := g.Files.Write(dir)
	if err != nil {
		return err
	}
	if err := g.WriteRecord(dir); err != nil {
		return err
	}
	if len(result.FilesRead) > 0 {
		cmd.ui.warnf("the golden files include the contents of %s",
			terminal.Escaped(strings.Join(result.FilesRead, ", ")))
	}
	cmd.ui.successf("wrote %s: %s; %s changed", dir, summarizeNodesAndPools(result), pluralize(len(changes), "file"))
	cmd.ui.suggestOnTerminal("review the files, and then add them to your commit", "git add "+shell.QuoteIfNeeded(dir))
	return cmd.printGoldenResult(g, dir, changes, true)
}

// updateCommandLine returns the command line that updates the golden files in dir.
func (cmd *goldenCommand) updateCommandLine(dir string) string {
	words := []string{"golden"}
	if cmd.flags.dir != "" && filepath.Clean(dir) != cmd.files.project().ChooseGoldenDir() {
		words = append(words, "-out", dir)
	}
	if cmd.files.publicSpec {
		words = append(words, "-public-spec")
	}
	return cmd.hints.command(words...)
}

func (cmd *goldenCommand) printGoldenResult(g project.GoldenComparison, dir string, changes []golden.Change, written bool) error {
	if !cmd.ui.resultAsJSON {
		return nil
	}
	files := []jsonObject{}
	for _, c := range changes {
		files = append(files, jsonObject{"file": c.Name, "diff": g.Diff(c, dir)})
	}
	result := jsonObject{"cluster": g.Files.Name, "out": dir, "written": written, "changes": files}
	if g.Summary != nil {
		result["summary"] = emptyIfNil(g.Summary.SummaryLines())
		result["note"] = redactedTextNote
	}
	return cmd.ui.printJSON(result)
}

// printGoldenDiff prints the differences between the stored and the new golden files, and returns errGoldenOutdated.
func (cmd *goldenCommand) printGoldenDiff(g project.GoldenComparison, dir, again string) error {
	changes := g.Changes
	if g.Files.IsFirstWrite(changes) {
		cmd.ui.warnf("%s has no golden files of cluster %s", dir, g.Files.Name)
		cmd.ui.suggestNext("create them, and then commit them", again)
		return errGoldenOutdated
	}
	var text strings.Builder
	for _, c := range changes {
		text.WriteString(g.Diff(c, dir))
	}
	out := cmd.ui.stdout
	if cmd.flags.markdown {
		out = cmd.ui.stderr
	}
	if err := diff.PrintUnified(out, text.String(), terminal.Colors(out)); err != nil {
		return err
	}
	cmd.ui.warnf("%s differs in %s of cluster %s", dir, pluralize(len(changes), "file"), g.Files.Name)
	cmd.ui.suggestNext("if the change is intended, update and commit the golden files", again)
	return errGoldenOutdated
}
