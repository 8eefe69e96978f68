package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"muster/internal/operate"
	"muster/internal/terminal"
)

func (o *options) backup() *cobra.Command {
	key, check := false, false
	c := &cobra.Command{
		Use:   "backup -spec cluster.yaml FILE",
		Short: "Fetch a new, encrypted backup of the cluster",
		Long: `backup lets a control plane make a backup, checks it, and writes it to FILE. If FILE is a folder, the backup gets a name
with its time there. It has etcd's snapshot, the cluster's keys and the keys of encryption at rest. Only the secrets
bundle opens it, so keep a copy of that in another place. gen restore brings the cluster back from it.

With -check it only checks a backup that you have. With -key it prints the key with which age opens all backups:

  gen backup k8s.tar.gz.age
  gen backup -check k8s.tar.gz.age
  gen backup -key | age -d -i - k8s.tar.gz.age | tar -tz

Exit codes: 0 good, 1 the spec has problems, 2 wrong usage, 3 no control plane made one, the file is refused, or anything else.`,
		Args: func(c *cobra.Command, args []string) error {
			if key && (check || len(args) > 0) {
				return wrongUsage("-key takes no file")
			} else if key {
				return nil
			}
			return arguments(1, 1, "one file")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if key && terminal.Size(o.stdout) != nil {
				return wrongUsage("the key opens every backup, so it is not shown on a terminal: hand it to age with | age -d -i - FILE")
			}
			r, err := o.aside().connect()
			if err != nil {
				return err
			}
			defer r.Close()
			switch {
			case key:
				_, err = fmt.Fprintf(o.stdout, "%s\n", r.BackupKey().Reveal())
				return err
			case check:
				b, err := o.openBackup(r, args[0])
				if err != nil {
					return err
				}
				return b.Close()
			}
			return o.fetchBackup(c.Context(), r, args[0])
		},
	}
	o.clusterFlags(c)
	c.Flags().BoolVar(&check, "check", false, "check FILE, and fetch nothing")
	c.Flags().BoolVar(&key, "key", false, "print the key that opens the cluster's backups")
	return c
}

func (o *options) fetchBackup(ctx context.Context, r *operate.Cluster, path string) error {
	b, err := r.FetchBackup(ctx, path)
	if errors.Is(err, operate.ErrNoFile) {
		return usageError{err}
	}
	if err == nil {
		fmt.Fprintf(o.stderr, "gen: wrote %s: %s\n", b.Path, b)
	}
	return err
}

// openBackup checks a backup, and says what it is. The caller has to close it.
func (o *options) openBackup(r *operate.Cluster, path string) (operate.Backup, error) {
	b, err := r.OpenBackup(path)
	if err == nil {
		fmt.Fprintf(o.stderr, "gen: %s is good: %s\n", path, b)
	}
	return b, err
}
