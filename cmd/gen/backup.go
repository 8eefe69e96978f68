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

func (o *options) backup() *cobra.Command {
	var key, check, replace bool
	var signer, oldSecrets string
	c := &cobra.Command{
		Use:   "backup -spec cluster.yaml FILE",
		Short: "Fetch a new, encrypted backup of the cluster",
		Long: `backup has a control plane take a backup, verifies it, and writes it to FILE. If FILE is a directory, the name gets a
timestamp. A backup has etcd's snapshot, the cluster's CAs and keys, the keys of encryption at rest, and what was revoked.
Only cluster.secrets decrypts it, so keep a copy of that elsewhere. gen restore brings the cluster back from it.

It replaces only an older backup of the same cluster. Otherwise FILE stays, the new backup is written next to it, and the
exit code is 3. If the cluster was restored since FILE was made, FILE is kept under a name with its time, and the exit code
is 0. -replace overrides both.

-check verifies a backup that you have, down to the pages of its database. -key prints the age key of all backups:

  gen backup /mnt/backups/
  gen backup /mnt/backups/k8s.tar.gz.age
  gen backup -check k8s.tar.gz.age
  gen backup -key | age -d -i - k8s.tar.gz.age | tar -tz

The backups of the virtual machines of gen up have another key.

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 no control plane made one, the file is refused, -check finds
etcd's alarm CORRUPT, or anything else.`,
		Args: func(c *cobra.Command, args []string) error {
			switch {
			case key && (check || len(args) > 0):
				return wrongUsage("-key takes no file")
			case replace && (key || check):
				return wrongUsage("-replace is for fetching a backup")
			case signer != "" && !check:
				return wrongUsage("-signer is for -check")
			case oldSecrets != "" && !check && !key:
				return wrongUsage("-old-secrets is for -check and -key")
			case key:
				return nil
			}
			return arguments(1, 1, "one file")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if key && terminal.Shows(o.stdout) {
				return wrongUsage("the key opens every backup, so it is not shown on a terminal: hand it to age with | age -d -i - FILE")
			}
			r, err := o.aside().connectForBackup(!key && !check)
			if err != nil {
				return err
			}
			defer r.Close()
			if oldSecrets != "" {
				if r, err = o.connectOld(r, oldSecrets); err != nil {
					return err
				}
				defer r.Close()
			}
			switch {
			case key && o.resultAsJSON && c.Flags().Changed("json"): // scripts with -format json hand the text to age
				return o.encode(object{"key": string(r.BackupKey().Reveal())})
			case key:
				_, err = fmt.Fprintf(o.stdout, "%s\n", r.BackupKey().Reveal())
				return err
			case check:
				b, err := o.openBackup(r, args[0], signer)
				if err != nil {
					return err
				}
				return errors.Join(o.printResult(backupResult(b)), b.CheckAlarms(), b.Close())
			}
			return o.fetchBackup(c.Context(), r, args[0], replace)
		},
	}
	o.clusterFlags(c)
	c.Flags().BoolVar(&check, "check", false, "check FILE, and fetch nothing")
	c.Flags().BoolVar(&key, "key", false, "print the key that opens the cluster's backups")
	c.Flags().BoolVar(&replace, "replace", false, "replace FILE although it may still be needed")
	signerFlag(c, &signer)
	oldSecretsFlag(c, &oldSecrets)
	return c
}

// connectForBackup means the real cluster unless -local is given, so that a nightly job outlasts somebody's gen up.
func (o *options) connectForBackup(fetches bool) (*operate.Cluster, error) {
	if fetches {
		return o.connectToChange(local.Real)
	}
	return o.openKeys()
}

func signerFlag(c *cobra.Command, name *string) {
	c.Flags().StringVar(name, "signer", "", "trust a backup that this control plane has signed, although it is not in the spec")
}

func (o *options) fetchBackup(ctx context.Context, r *operate.Cluster, path string, replace bool) error {
	b, err := r.FetchBackup(ctx, path, replace)
	if errors.Is(err, operate.ErrNoFile) {
		return usageError{err}
	}
	if err != nil {
		return err
	}
	o.describeFetched(ctx, r, &b)
	return o.printResult(backupResult(b))
}

// describeFetched adds warnings about where a backup of the real cluster is stored.
func (o *options) describeFetched(ctx context.Context, r *operate.Cluster, b *operate.Backup) {
	if !r.IsLocal() {
		b.Warnings = append(b.Warnings, o.project().BackupWarnings(ctx, b.Path)...)
	}
	o.describe("wrote "+b.Path, *b)
}

func backupResult(b operate.Backup) object {
	return object{"file": b.Path, "cluster": b.Cluster, "kubernetes": b.Kubernetes, "node": b.Node, "time": b.Time,
		"revision": b.Revision, "alarms": orEmpty(b.Alarms), "warnings": orEmpty(b.Warnings)}
}

// openBackup checks a backup, and says what it is. The caller has to close it.
func (o *options) openBackup(r *operate.Cluster, path, signer string) (operate.Backup, error) {
	b, err := r.OpenBackup(path, signer)
	switch {
	case err != nil:
		return b, o.withOwner(r, path, err)
	case b.Suspect():
		o.describe(path+" is whole, but its data may be damaged", b)
	default:
		o.describe(path+" is good", b)
	}
	return b, nil
}

func (o *options) describe(verdict string, b operate.Backup) {
	fmt.Fprintf(o.stderr, "gen: %s: %s\n", verdict, b)
	for _, warning := range b.Warnings {
		fmt.Fprintf(o.stderr, "gen: warning: %s\n", warning)
	}
}
