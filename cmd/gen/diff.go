package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/inspect/diff"
	"muster/internal/project"
)

// errDiffers ends a run of gen diff that has shown differences.
var errDiffers = fmt.Errorf("the output directory would change (%w)", errProblems)

type diffCommand struct {
	*services
	full bool
}

func newDiffCommand(s *services) *cobra.Command {
	cmd := &diffCommand{services: s}
	c := &cobra.Command{
		Use:   "diff -spec cluster.yaml -out out/ [NODE|POOL]",
		Short: "Show what gen render would change for each machine",
		Long: `diff compares the spec with the output directory, and lists what gen render would change on each machine. It writes
nothing, and does not contact the cluster. To compare the spec with a running cluster, use gen apply -dry-run.

  gen diff              a summary of the changes
  gen diff -full        every changed file, with its changed lines
  gen diff k8s-node1    the same for one node or pool

Text from private files, and values that look like secrets, are REDACTED unless you add -reveal.
Password hashes and files that are not world-readable are never printed. See docs/reference/redaction.md.

Exit codes: 0 no changes, 1 changes or an invalid spec, 2 wrong usage, 3 any other error.`,
		Args:              requireArgumentCount(0, 1, "one node or pool"),
		ValidArgsFunction: cmd.files.completeMachines,
		RunE:              func(c *cobra.Command, args []string) error { return cmd.showDiff(c.Context(), cmd.full, args) },
	}
	cmd.files.addSpecCommandFlags(c)
	c.Flags().StringVar(&cmd.files.out, "out", "out", "directory to compare with"+outDefaultUsage)
	c.Flags().BoolVar(&cmd.full, "full", false, "print every changed file, with its changed lines")
	c.Flags().BoolVar(&cmd.files.reveal, "reveal", false, "print lines from private files")
	return c
}

// suggestGoldenFiles extends the error for missing secrets with the comparison that needs none.
func (cmd *diffCommand) suggestGoldenFiles(err error) error {
	if !errors.Is(err, project.ErrSecretsMissing) {
		return err
	}
	return fmt.Errorf("%w\nTo review a change without the secrets, run %s", err, cmd.hints.command("golden", "-check"))
}

// showDiff shows the differences of all machines, or of the one that is named.
func (cmd *diffCommand) showDiff(ctx context.Context, full bool, machine []string) error {
	cmd.ui.deferWarnings()
	result, err := cmd.files.renderPreview()
	if err != nil {
		return cmd.suggestGoldenFiles(err)
	}
	report, err := cmd.files.project().Compare(ctx, result)
	cmd.ui.bar.clear()
	if err != nil {
		return cmd.suggestGoldenFiles(err)
	}
	if len(machine) > 0 && !report.FilterByMachine(machine[0]) {
		if hasYAMLExtension(machine[0]) {
			return wrongUsage("put -spec before %s", machine[0])
		}
		return wrongUsage("neither the spec nor %s has a node or pool %q", cmd.files.out, machine[0])
	}
	if cmd.ui.resultAsJSON {
		err = cmd.ui.printJSON(report)
	} else if full || len(machine) > 0 {
		err = diff.Print(cmd.ui.stdout, report, terminal.Colors(cmd.ui.stdout))
	} else {
		err = diff.PrintSummary(cmd.ui.listing, report, terminal.Colors(cmd.ui.stdout))
	}
	if err != nil {
		return err
	}
	if (full || len(machine) > 0) && !cmd.files.reveal && report.HasMaskedContent() {
		cmd.files.reportPrivacyReasons(result)
		cmd.ui.info("text that may be private is hidden. Add -reveal to print it")
		if report.OldUnknown {
			cmd.ui.infof("%s does not record which of its lines were private, or one of its inputs is private now, so all removed "+
				"lines are hidden until the next gen render", cmd.files.out)
		}
	}
	for _, w := range report.Warnings {
		cmd.ui.infof("warning: %s", terminal.Escaped(w))
	}
	for _, line := range pick.Without(report.NotApplied, report.Warnings) {
		cmd.ui.info(terminal.Escaped(line))
	}
	if names := report.MachinesWithChangedBootConfig(); len(names) > 0 {
		cmd.ui.warnf("the boot config of %s changes: do not let Terraform or another tool replace running machines "+
			"for that; see docs/boot/terraform.md, \"Keep running machines\"", problem.Names(names))
	}
	if report.Cause == nil && report.Differs() {
		cmd.ui.warnf("%s has no boot configs, so every machine is listed as new, and breaking changes are not "+
			"detected. Render the previous version of the spec into that directory first", cmd.files.out)
	}
	if report.Open {
		cmd.ui.warnf("other users can read the boot configs in %s, which contain secrets. To fix the permissions, "+
			"run:\n"+
			"  chmod -R u=rwX,go= %s", cmd.files.out, shell.QuoteIfNeeded(cmd.files.out))
	}
	if report.Differs() {
		cmd.ui.infof("%s would change: %s", cmd.files.out, summarizeNodesAndPools(result))
		if !full && len(machine) == 0 && !cmd.ui.resultAsJSON {
			cmd.ui.info("to see the changed lines, add -full or the name of a machine")
			cmd.ui.suggestNext("gen render does not change running machines. To preview their update, run",
				cmd.hints.command("apply", "-dry-run"))
		}
		return errDiffers
	}
	cmd.ui.successf("%s is up to date: %s", cmd.files.out, summarizeNodesAndPools(result))
	return nil
}
