package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"muster/internal/operate"
)

func oldSecretsFlag(c *cobra.Command, file *string) {
	c.Flags().StringVar(file, "old-secrets", "", "the secrets file that decrypts a backup from before a rotation")
}

// restoreCopy restores a copy of a backup that is encrypted for r's secrets. The copy stays next to the output directory
// for as long as the boot configs there wait for it.
func (o *options) restoreCopy(ctx context.Context, r, owner *operate.Cluster, b operate.Backup, newCAs bool) error {
	out, err := filepath.Abs(o.out)
	if err != nil {
		return err
	}
	o.say("preparing a copy of the backup for the new control planes")
	copied, err := r.Reissue(owner, b, out+"-restore", newCAs)
	if err != nil {
		return err
	}
	failure := errors.Join(o.restoreFrom(ctx, r, copied, b), copied.Close())
	if mark, err := o.project().Mark(); err != nil || mark.SHA256 == copied.Digest() {
		o.say("keep " + copied.Path + " until the restore has finished")
		return failure
	}
	return errors.Join(failure, os.Remove(copied.Path))
}
