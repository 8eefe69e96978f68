package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"muster/internal/generate"
	"muster/internal/operate"
)

type restoreCommand struct {
	*services
	signer, oldSecrets string
	newCAs             bool
}

func newRestoreCommand(s *services) *cobra.Command {
	cmd := &restoreCommand{services: s}
	c := &cobra.Command{
		Use:   "restore -spec cluster.yaml -out out/ FILE",
		Short: "Restore a cluster from a backup after losing all control planes",
		Long: `restore verifies the backup in FILE, and writes boot configs that make blank control planes wait for it. It lists the
machines to boot, sends them the backup, and waits until they are Ready. Then it writes the normal boot configs
again. Surviving workers reconnect automatically. Everything that changed after the backup is lost.

Revoked nodes and pools stay revoked, and every kubeconfig from gen kubeconfig is revoked. The restored cluster admits
only the control planes that are in the spec now. To admit more later, run gen apply.

It refuses to run while the old cluster answers. It refuses a backup that is damaged, of another cluster or minor version,
or signed by a control plane that is neither in the spec nor named by -signer. If it is interrupted, run it again.

A backup from before a rotation needs -old-secrets, and its join tokens are revoked. After a theft, add -new-cas: all
existing Kubernetes certificates and service account tokens stop working, and you have to reinstall every worker.

It restores the real cluster. gen up -restore FILE rehearses it with virtual machines.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 the restore was refused, there was no progress for -timeout,
or any other failure.`,
		Args: requireArgumentCount(1, 1, "one backup"),
		RunE: cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	cmd.cluster.addTimeoutFlag(c)
	addSignerFlag(c, &cmd.signer)
	addOldSecretsFlag(c, &cmd.oldSecrets)
	c.Flags().BoolVar(&cmd.newCAs, "new-cas", false, "issue new Kubernetes CAs and a new key for service accounts")
	c.Flags().StringVar(&cmd.files.out, "out", defaultOutDir, "output directory"+outDefaultUsage)
	return c
}

func (cmd *restoreCommand) run(c *cobra.Command, args []string) error {
	r, err := cmd.connectForRestore(args[0], cmd.signer)
	if err != nil {
		return err
	}
	defer r.Close()
	cmd.files.warningsReported = true
	owner := r
	if cmd.oldSecrets != "" {
		if owner, err = cmd.cluster.connectWithOldSecrets(r, cmd.oldSecrets); err != nil {
			return err
		}
		defer owner.Close()
	}
	b, err := cmd.cluster.openBackup(owner, cmd.proc.path(args[0]), cmd.signer)
	if err != nil {
		return err
	}
	defer b.Close()
	if owner.Bundle().Created().After(r.Bundle().Created()) {
		return wrongUsage("%s is older than -old-secrets, so the restore would return to a retired file: restore with the "+
			"current file, or create new secrets:\n  %s", cmd.files.secretsDisplayName(),
			cmd.hints.command("secrets", "-next", "new.secrets"))
	}
	if owner != r || cmd.newCAs {
		return cmd.restoreReencryptedCopy(c.Context(), r, owner, b, cmd.newCAs)
	}
	return cmd.restoreFrom(c.Context(), r, r, b, b)
}

// restoreFrom restores the cluster r, and prints the remaining steps. b is the backup to send, which may be a
// re-encrypted copy. The parameter "named" is the user's original backup, and owner holds the secrets that decrypt it.
func (cmd *restoreCommand) restoreFrom(ctx context.Context, r, owner *operate.Cluster, b, named operate.Backup) error {
	begun, err := cmd.files.project().ReadRestoreMarker()
	if err != nil {
		return err
	}
	waiting := cmd.cluster.waitOptions()
	with := operate.RestoreOptions{WaitOptions: waiting, Backup: b, ExistingMarker: begun, Write: cmd.writer.writeRestore,
		OnReadyToBoot: cmd.printMachinesToBoot, Print: func(line string) { waiting.Watch.PrintLine(cmd.ui.stderr, "gen: "+line) }}
	if owner != r {
		with.RevokeOld = func(ctx context.Context) error { return cmd.revokeOldCredentials(ctx, r, owner) }
	}
	left, failure := r.Restore(ctx, with)
	if left == nil {
		return failure
	}
	if !b.ReplacesCAs() { // new CAs disconnect every worker, and the remaining steps already mention that
		for _, line := range r.ProblemsAfterRestore(ctx) {
			left = append(left, "check "+line)
		}
	}
	cmd.ui.successf("%s is restored, and %s has the normal boot configs again. Remaining steps:", r.Metadata.Name.V,
		cmd.files.out)
	for _, line := range left {
		fmt.Fprintf(cmd.ui.details, "  - %s\n", line)
	}
	result := jsonObject{"cluster": r.Metadata.Name.V, "out": cmd.files.out, "backup": backupToJSON(named), "todo": emptyIfNil(left)}
	return errors.Join(failure, cmd.ui.printResult(result))
}

func (cmd *restoreCommand) printMachinesToBoot(result *generate.Result) {
	text := fmt.Sprintf("wrote %s. Do not start the old control planes again, but keep their disks until the restore is complete. "+
		"Boot these machines with blank disks, in any order:", cmd.files.out)
	for _, m := range result.Machines {
		if m.Target.IsControlPlane() {
			d := chooseDelivery(result, m, cmd.files.out)
			text += fmt.Sprintf("\n  %s (%s) gets %s %s", d.name, m.Target.Node.Address.V, d.file, d.method)
		}
	}
	cmd.ui.info(text)
}

// connectForRestore returns the real cluster. It refuses the virtual machines of gen up, which are restored with gen
// up -restore instead.
func (cmd *restoreCommand) connectForRestore(file, signer string) (*operate.Cluster, error) {
	result, machines, err := cmd.cluster.chooseCluster()
	if errors.Is(err, errClusterNotChosen) || machines != nil {
		words := []string{file}
		if cmd.hints.hasOtherOutDir() {
			words = append(words, "-out", cmd.files.out)
		}
		if signer != "" {
			words = append(words, "-signer", signer)
		}
		return nil, wrongUsage("%s restores new virtual machines, and %s the real cluster",
			cmd.hints.command(slices.Concat([]string{"up", "-restore"}, words)...),
			cmd.hints.command(slices.Concat([]string{"restore"}, words, []string{"-real"})...))
	}
	if err != nil {
		return nil, err
	}
	r, err := cmd.cluster.connectTo(result, nil)
	if err == nil {
		cmd.files.target.doneMessage = "done in " + r.DescribeLocation()
	}
	return r, err
}
