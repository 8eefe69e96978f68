package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/operate"
	"muster/internal/operate/apply"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

func addOldSecretsFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "old-secrets", "", "the secrets file that decrypts a backup from before a rotation")
}

// restoreReencryptedCopy re-encrypts the backup for the secrets of r, and restores that copy. The copy is kept next to
// the output directory as long as the boot configs wait for it.
func (cmd *restoreCommand) restoreReencryptedCopy(ctx context.Context, r, owner *operate.Cluster, b operate.Backup, newCAs bool) error {
	out, err := filepath.Abs(cmd.files.out)
	if err != nil {
		return err
	}
	cmd.ui.info("preparing a copy of the backup for the new control planes")
	copied, err := r.ReissueBackup(owner, b, out+"-restore", newCAs)
	if err != nil {
		return err
	}
	cmd.files.project().IgnoreBackup(ctx, copied.Path)
	failure := errors.Join(cmd.restoreFrom(ctx, r, owner, copied, b), copied.Close())
	if mark, err := cmd.files.project().ReadRestoreMarker(); err != nil || mark.SHA256 == copied.Digest() {
		cmd.ui.info("keep " + copied.Path + " until the restore has finished")
		return failure
	}
	return errors.Join(failure, os.Remove(copied.Path))
}

// revokeOldCredentials revokes the credentials of the old secrets again. This is needed after restoring a backup from
// before a secrets rotation.
func (cmd *restoreCommand) revokeOldCredentials(ctx context.Context, r, old *operate.Cluster) error {
	const patience = 15 * time.Second // short, because the control planes are already Ready
	user := session.NewUserName()
	login := func(ctx context.Context) (kubeapi.ClientConfig, error) {
		return r.Login(ctx, user, time.Minute, func(error) {})
	}
	api, err := kubeapi.New(ctx, login, patience, time.Second)
	if err != nil {
		return err
	}
	restored := apply.RestoredCluster{API: api, User: user, Fingerprint: r.Bundle().Fingerprint(), CA: r.RendezvousCA(),
		OldCA:   old.RendezvousCA(),
		OldSalt: old.DigestSalt(), Progressf: func(format string, args ...any) { cmd.ui.infof(format, args...) }}
	failure := restored.FinishRotation(ctx)
	if err := r.RevokeAccess(context.WithoutCancel(ctx), user); err != nil {
		cmd.ui.infof("warning: the next gen apply deletes this run's ClusterRoleBinding: %v", err)
	}
	return failure
}
