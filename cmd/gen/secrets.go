package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"muster/internal/base/problem"
	"muster/internal/project"
)

const secretsUsage = "the secrets: a file, a pipe, or - for standard input (default: $" + project.SecretsEnvVar +
	", else the spec's name with .secrets in place of .yaml)"

type secretsCommand struct {
	*services
	reader, next string
}

func newSecretsCommand(s *services) *cobra.Command {
	cmd := &secretsCommand{services: s}
	c := &cobra.Command{
		Use:   "secrets -spec cluster.yaml",
		Short: "Create the secrets of a new cluster, and print their fingerprint",
		Long: `secrets creates the file from which every credential of a cluster is derived, without rendering. It never replaces a
file. It writes this line into the spec when it creates the secrets, and prints it for both new and existing ones:

  secretsFingerprint: 3f9a:12bc:77d0:e1f4:08c5

The fingerprint is public, so commit it. gen then accepts only these secrets and creates no new ones, so a fresh clone or a
mistyped file name cannot start a second cluster.
With -secrets or MUSTER_SECRETS, this command needs no spec.

-reader writes a read-only credential for a monitor. gen status accepts it as -secrets, and no other command does.
-next writes new secrets for an existing cluster. gen apply -old-secrets then rotates the cluster to them.

To keep the decrypted secrets off the disk, pass them through a pipe:

  sops -d cluster.secrets.sops | gen render -secrets - -out out/`,
		Args: rejectArguments,
		// Secrets that are named need no spec.
		PersistentPreRunE: cmd.prepare,
		RunE:              cmd.run,
	}
	cmd.files.addSpecAndSecretsFlags(c)
	cmd.ui.addJSONFlag(c)
	c.Flags().StringVar(&cmd.reader, "reader", "", "write a read-only credential for gen status to this new file")
	c.Flags().StringVar(&cmd.next, "next", "", "write the secrets for a rotation to this new file")
	return c
}

func (cmd *secretsCommand) prepare(c *cobra.Command, _ []string) error {
	err := cmd.files.findSpec(c)
	if err != nil && (cmd.files.secrets != "" || cmd.proc.getenv(project.SecretsEnvVar) != "") {
		cmd.files.spec, err = "", nil
	}
	return err
}

func (cmd *secretsCommand) run(c *cobra.Command, _ []string) error {
	cmd.files.out = "" // the default of other commands, which may be another cluster's folder
	switch flags := c.Flags(); {
	case flags.Changed("reader") && flags.Changed("next"):
		return wrongUsage("use -reader or -next, not both")
	case flags.Changed("next"):
		return cmd.createNext(c.Context(), cmd.proc.path(cmd.next))
	case flags.Changed("reader"):
		return cmd.createReader(c.Context(), cmd.proc.path(cmd.reader))
	}
	var problems problem.List
	k, read, err := cmd.files.project().EnsureSecrets(c.Context(), &problems)
	if errors.Is(err, errProblems) {
		err = errors.Join(cmd.files.printProblems(&problems, read), err)
	}
	if err != nil {
		return err
	}
	switch {
	case k.New || k.FilledIn || k.FillInError != nil:
		lead, _ := cmd.files.reportSecretsChanges(k)
		cmd.ui.info(lead)
	case k.InSpec:
		cmd.ui.successf("%s has the secrets that the spec names:", cmd.files.secretsDisplayName())
	default:
		cmd.ui.successf("%s has secrets already, and nothing was written. %s", cmd.files.secretsDisplayName(),
			cmd.files.fingerprintCommitAdvice(k))
	}
	lineTo := cmd.ui.stdout
	if cmd.ui.resultAsJSON || ((k.InSpec || k.FilledIn) && cmd.printsIntoSpec()) {
		lineTo = cmd.ui.stderr
	}
	_, err = fmt.Fprintln(lineTo, fingerprintLine(k))
	err = errors.Join(err, cmd.ui.printResult(jsonObject{"file": cmd.files.project().SecretsFile(), "fingerprint": k.Fingerprint,
		"created": k.New}))
	cmd.ui.warnUnignoredCredentials(k.Unignored)
	return err
}

// printsIntoSpec reports whether this is gen secrets >>cluster.yaml, which must not give the spec the line twice.
func (cmd *secretsCommand) printsIntoSpec() bool {
	out, isFile := cmd.ui.stdout.(*os.File)
	if !isFile {
		return false
	}
	printed, errPrinted := out.Stat()
	spec, errSpec := os.Stat(cmd.files.spec)
	return errPrinted == nil && errSpec == nil && os.SameFile(printed, spec)
}

// createNext is gen secrets -next.
func (cmd *secretsCommand) createNext(ctx context.Context, path string) error {
	result, err := cmd.files.readSpecAndReportProblems(cmd.files.project().Read)
	if err != nil {
		return err
	}
	k, isLost, err := cmd.files.project().CreateNextSecrets(ctx, result.Cluster, path)
	if err != nil {
		return err
	}
	old := formatInputArgument(cmd.files.project().SecretsFile())
	if isLost {
		cmd.ui.info(cmd.files.secretsDisplayName() + " does not exist. Unless it is lost, delete " + path +
			", and run this again with -secrets " +
			"FILE")
		old = oldSecretsLost + " -kubeconfig admin.conf"
	}
	cmd.ui.successf("created %s. Store a copy in a safe place, and set this line in the spec:\n%s\nThen rotate the "+
		"secrets:\n"+
		"  %s -old-secrets %s", path, fingerprintLine(k), cmd.hints.command("apply", "-secrets", path), old)
	return cmd.ui.printResult(jsonObject{"file": path, "fingerprint": k.Fingerprint, "created": true})
}

// createReader is gen secrets -reader.
func (cmd *secretsCommand) createReader(ctx context.Context, path string) error {
	result, err := cmd.files.readSpecAndReportProblems(cmd.files.project().Read)
	if err != nil {
		return err
	}
	k, err := cmd.files.project().CreateReadOnlyCredential(ctx, result.Cluster, path)
	if err != nil {
		return err
	}
	cmd.ui.successf("created %s, a read-only credential for %s. It is valid until you rotate the secrets. To use it:\n  "+
		"%s",
		path, result.Cluster.Metadata.Name.V, cmd.hints.command("status", "-check", "-secrets", path))
	return cmd.ui.printResult(jsonObject{"file": path, "fingerprint": k.Fingerprint, "created": true})
}
