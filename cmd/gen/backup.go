package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"muster/internal/base/terminal"
	"muster/internal/operate"
	"muster/internal/provision/vm/local"
)

type backupCommand struct {
	*services
	key, check, replace bool
	signer, oldSecrets  string
}

func newBackupCommand(s *services) *cobra.Command {
	cmd := &backupCommand{services: s}
	c := &cobra.Command{
		Use:   "backup -spec cluster.yaml FILE",
		Short: "Fetch a new, encrypted backup of the cluster",
		Long: `backup asks a control plane for a new backup, verifies it, and writes it to FILE. If FILE is a directory, the name gets a
timestamp. A backup has the etcd snapshot, the cluster's CAs and keys, the encryption-at-rest keys, and the revoked list.
Only cluster.secrets decrypts it, so keep a copy of that file elsewhere. To restore the cluster, use gen restore.

It replaces only an older backup of the same cluster. Otherwise FILE stays, the new backup is written next to it, and the
exit code is 3. If the cluster was restored since FILE was made, FILE is kept under a name with its time, and the exit code
is 0. -replace overrides both.

-check verifies an existing backup, including the pages of its database. -key prints the age key of all backups:

  gen backup /mnt/backups/
  gen backup /mnt/backups/k8s.tar.gz.age
  gen backup -check k8s.tar.gz.age
  gen backup -key | age -d -i - k8s.tar.gz.age | tar -tz

Backups of a gen up cluster have a different key.

Exit codes: 0 success, 1 invalid spec, 2 invalid usage, 3 no backup was taken, the file is refused, -check finds
etcd's alarm CORRUPT, or any other failure.`,
		Args: cmd.checkArguments,
		RunE: cmd.run,
	}
	cmd.cluster.addClusterFlags(c)
	c.Flags().BoolVar(&cmd.check, "check", false, "check FILE, and fetch nothing")
	c.Flags().BoolVar(&cmd.key, "key", false, "print the key that decrypts the cluster's backups")
	c.Flags().BoolVar(&cmd.replace, "replace", false, "replace FILE although it may still be needed")
	addSignerFlag(c, &cmd.signer)
	addOldSecretsFlag(c, &cmd.oldSecrets)
	return c
}

func (cmd *backupCommand) checkArguments(c *cobra.Command, args []string) error {
	switch {
	case cmd.key && (cmd.check || len(args) > 0):
		return wrongUsage("-key takes no file")
	case cmd.replace && (cmd.key || cmd.check):
		return wrongUsage("-replace is for fetching a backup")
	case cmd.signer != "" && !cmd.check:
		return wrongUsage("-signer is for -check")
	case cmd.oldSecrets != "" && !cmd.check && !cmd.key:
		return wrongUsage("-old-secrets is for -check and -key")
	case cmd.key:
		return nil
	}
	return requireArgumentCount(1, 1, "one file")(c, args)
}

func (cmd *backupCommand) run(c *cobra.Command, args []string) error {
	if cmd.key && terminal.Shows(cmd.ui.stdout) {
		return wrongUsage("the key opens every backup, so it is not shown on a terminal: hand it to age with | age -d -i - FILE")
	}
	r, err := cmd.connectForBackup(!cmd.key && !cmd.check)
	if err != nil {
		return err
	}
	defer r.Close()
	if cmd.oldSecrets != "" {
		if r, err = cmd.cluster.connectWithOldSecrets(r, cmd.oldSecrets); err != nil {
			return err
		}
		defer r.Close()
	}
	switch {
	case cmd.key && cmd.ui.resultAsJSON:
		return cmd.ui.printJSON(jsonObject{"key": string(r.BackupKey().Reveal())})
	case cmd.key:
		_, err = fmt.Fprintf(cmd.ui.stdout, "%s\n", r.BackupKey().Reveal())
		return err
	case cmd.check:
		b, err := cmd.cluster.openBackup(r, cmd.proc.path(args[0]), cmd.signer)
		if err != nil {
			return err
		}
		return errors.Join(cmd.ui.printResult(backupToJSON(b)), b.CheckAlarms(), b.Close())
	}
	return cmd.fetchBackup(c.Context(), r, cmd.proc.path(args[0]), cmd.replace)
}

func (cmd *backupCommand) connectForBackup(fetches bool) (*operate.Cluster, error) {
	if fetches {
		return cmd.cluster.connectForChange()
	}
	return cmd.loadBackupKeys()
}

func addSignerFlag(c *cobra.Command, name *string) {
	c.Flags().StringVar(name, "signer", "", "trust a backup that this control plane has signed, although it is not in the spec")
}

func (cmd *backupCommand) fetchBackup(ctx context.Context, r *operate.Cluster, path string, replace bool) error {
	b, err := r.FetchBackup(ctx, path, replace)
	if errors.Is(err, operate.ErrNotRegularFile) {
		return usageError{err}
	}
	if err != nil {
		return err
	}
	cmd.cluster.reportFetchedBackup(ctx, r, &b)
	return cmd.ui.printResult(backupToJSON(b))
}

// reportFetchedBackup prints a summary of a new backup. For the real cluster, it adds warnings if the backup is stored
// in an unsafe location.
func (cn *clusterConnector) reportFetchedBackup(ctx context.Context, r *operate.Cluster, b *operate.Backup) {
	if !r.IsLocal() {
		b.Warnings = append(b.Warnings, cn.files.project().BackupWarnings(b.Path)...)
	}
	cn.ui.printBackupSummary("wrote "+b.Path, *b)
	cn.files.project().IgnoreBackup(ctx, b.Path)
}

func backupToJSON(b operate.Backup) jsonObject {
	return jsonObject{"file": b.Path, "cluster": b.Cluster, "kubernetes": b.Kubernetes, "node": b.Node, "time": b.Time,
		"revision": b.Revision, "alarms": emptyIfNil(b.Alarms), "warnings": emptyIfNil(b.Warnings)}
}

// openBackup verifies a backup and prints its summary. The caller must close the backup.
func (cn *clusterConnector) openBackup(r *operate.Cluster, path, signer string) (operate.Backup, error) {
	b, err := r.OpenBackup(path, signer)
	switch {
	case err != nil:
		return b, cn.explainWrongClusterBackup(r, path, err)
	case b.IsSuspect():
		cn.ui.printBackupSummary(path+" is whole, but its data may be damaged", b)
	default:
		cn.ui.printBackupSummary(path+" is good", b)
	}
	return b, nil
}

func (ui *printer) printBackupSummary(verdict string, b operate.Backup) {
	ui.successf("%s: %s", verdict, b)
	for _, warning := range b.Warnings {
		ui.infof("warning: %s", warning)
	}
}

// loadBackupKeys returns a Cluster that can only decrypt backups. The cluster's machines need not exist.
func (cmd *backupCommand) loadBackupKeys() (*operate.Cluster, error) {
	result, machines, err := cmd.cluster.chooseCluster()
	if err != nil {
		return nil, err
	}
	if machines == nil {
		return cmd.cluster.connectTo(result, nil)
	}
	bundle, err := cmd.files.project().LoadClusterSecrets(result.Cluster)
	if err != nil {
		return nil, err
	}
	return operate.Connect(result.Cluster, local.SecretsForVMs(machines, bundle), cmd.cluster.operateOptions())
}
