package main

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/profiles"
)

type checkCommand struct {
	*services
	profile string
	online  bool
}

func newCheckCommand(s *services) *cobra.Command {
	cmd := &checkCommand{services: s}
	c := &cobra.Command{
		Use:   "check [FILE | -spec cluster.yaml | -profile mine.yaml]",
		Short: "Validate a spec or a profile",
		Long: `check reports all problems in a spec, or in a custom profile. It writes no files, and needs no network.
It also fails if git tracks a secrets file or boot configs.

  gen check cluster.yaml
  gen check -spec base.yaml -spec staging.yaml
  gen check -profile mine.yaml

With -online, it also verifies that the machines' downloads are available: keys, packages, container images, files and
the cloud image. It connects from this computer with the spec's mirrors, CAs, credentials and proxy, and skips large
downloads. A missing item is an error, an unreachable server is a warning, and notices list what cannot be checked.
To fail on warnings too:

  gen check -online -strict`,
		Args:              requireArgumentCount(0, 1, "one spec"),
		PersistentPreRunE: cmd.resolveSpecArgument,
		RunE:              cmd.run,
	}
	cmd.files.addSpecCommandFlags(c)
	c.Flags().StringVar(&cmd.profile, "profile", "", "check this profile instead: a file, a built-in one's name, or - for standard input")
	c.Flags().BoolVar(&cmd.online, "online", false, "also verify that the machines' downloads are available")
	c.Flags().BoolVar(&cmd.files.reveal, "reveal", false, "let messages quote private files")
	return c
}

// resolveSpecArgument treats the FILE argument as the value of -spec.
func (cmd *checkCommand) resolveSpecArgument(c *cobra.Command, args []string) error {
	if len(args) > 0 && c.Flags().Changed("spec") {
		return wrongUsage("put -spec before %s too, to merge it with the other file", args[0])
	}
	if len(args) > 0 {
		if err := c.Flags().Set("spec", args[0]); err != nil {
			return err
		}
	}
	return cmd.files.findSpec(c)
}

func (cmd *checkCommand) run(c *cobra.Command, _ []string) error {
	cmd.ui.deferWarnings()
	cmd.files.problemsAsJSON = cmd.ui.resultAsJSON
	if c.Flags().Changed("profile") && cmd.online {
		return wrongUsage("-online needs a spec, which %s init -profile NAME writes", executableName())
	}
	if c.Flags().Changed("profile") {
		return cmd.checkOneProfile()
	}
	warned, unchecked := false, false
	found := ""
	var unignored map[string][]string
	result, err := cmd.files.readSpecAndReportProblems(func(problems *problem.List) (*generate.Result, error) {
		r, err := cmd.files.project().Check(c.Context(), problems)
		if err == nil || (errors.Is(err, errProblems) && !problems.Failed()) {
			unignored = cmd.files.project().CheckRepository(c.Context(), r.Result, problems)
		}
		if cmd.online && (err == nil || errors.Is(err, errProblems)) && !problems.Failed() {
			found = formatOnlineSummary(cmd.checkOnline(c.Context(), r.Result, problems))
		}
		warned, unchecked = problems.Count(problem.Warning) > 0, r.WithoutSecrets
		return r.Result, err
	})
	if err != nil {
		return err
	}
	cmd.ui.warnUnignoredCredentials(unignored)
	if unchecked && result.Cluster.Spec.SecretsFingerprint.Set && !cmd.ui.resultAsJSON {
		cmd.ui.infof("%s is not available, so secretsFingerprint was not verified", cmd.files.secretsDisplayName())
	}
	if !warned {
		cmd.reportValid(cmd.files.spec, ": "+summarizeNodesAndPools(result)+found)
	}
	if !cmd.files.hasPipedInput() {
		cmd.ui.suggestOnTerminal("to generate the boot configs, run", cmd.hints.command("render"))
	}
	return nil
}

// reportValid prints that the file has no problems. With -json it prints nothing, because the empty list of problems
// is the result.
func (cmd *checkCommand) reportValid(file, contents string) {
	if file == standardInput {
		file = "standard input"
	}
	if !cmd.ui.resultAsJSON {
		cmd.ui.successf("%s is good%s", file, contents)
	}
}
func (cmd *checkCommand) checkOneProfile() error {
	if cmd.profile == "" {
		return wrongUsage("no profile is named")
	}
	name := cmd.proc.path(cmd.profile)
	if _, _, err := profiles.Find(cmd.profile); err == nil {
		name = cmd.profile
	} else if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) && name != standardInput && !strings.ContainsAny(cmd.profile, "./") {
		if _, _, err := builtinProfile(cmd.profile); err != nil {
			return err
		}
	}
	warned, err := cmd.files.checkProfile(name)
	if err == nil && !warned {
		cmd.reportValid(name, "")
	}
	return err
}
