package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"muster/internal/backup"
	"muster/internal/durable"
	"muster/internal/rendezvous"
	"muster/internal/status"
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
			defer r.close()
			switch {
			case key:
				_, err = fmt.Fprintf(o.stdout, "%s\n", r.authority.BackupKey().Reveal())
				return err
			case check:
				b, err := o.openBackup(r, args[0])
				if err != nil {
					return err
				}
				return b.file.Close()
			}
			return o.fetchBackup(c.Context(), r, args[0])
		},
	}
	o.clusterFlags(c)
	c.Flags().BoolVar(&check, "check", false, "check FILE, and fetch nothing")
	c.Flags().BoolVar(&key, "key", false, "print the key that opens the cluster's backups")
	return c
}

func (o *options) fetchBackup(ctx context.Context, r *running, path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() || path != "" && os.IsPathSeparator(path[len(path)-1]) {
		path = filepath.Join(path, backup.Description{Cluster: r.Metadata.Name.V, Time: o.now(), Node: "fetched"}.Name())
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // the link stays
	}
	if err := mayReplace(path); err != nil {
		return err
	}
	identity, err := backup.Identity(r.authority.BackupKey())
	if err != nil {
		return err
	}
	// A member of etcd without a leader may have old data, so it is asked last.
	answers := r.askAll(ctx)
	var led, others []plane
	for _, a := range answers {
		if a.health.Etcd.Leader {
			led = append(led, a.plane)
		} else {
			others = append(others, a.plane)
		}
	}
	var b checkedBackup
	if err := r.first(slices.Concat(led, others), "make a backup", func(p plane) error {
		return durable.Write(path, func(file *os.File) error {
			if err := p.Backup(ctx, rendezvous.BackupRequest{Recipient: identity.Recipient().String()}, file); err != nil {
				return err
			}
			b, err = r.checkBackup(file)
			return err
		})
	}); err != nil {
		return fmt.Errorf("%s is not written: %w", path, err)
	}
	fmt.Fprintf(o.stderr, "gen: wrote %s: %s\n", path, b)
	return nil
}

// mayReplace refuses a file that is no backup, because its name is probably a mistake.
func mayReplace(path string) error {
	info, err := os.Stat(path)
	switch {
	case path == standardInput || path == "" || err == nil && !info.Mode().IsRegular():
		return wrongUsage("name a file for the backup, so that it can be checked")
	case errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0:
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if !backup.LooksLike(bufio.NewReader(file)) {
		return fmt.Errorf("%s is there already, and is no backup: name another file", path)
	}
	return nil
}

// checkedBackup is a backup that is whole, and that a control plane of the cluster has signed.
type checkedBackup struct {
	backup.Contents
	file   *os.File
	sha256 string
	size   int64
}

func (b checkedBackup) String() string {
	text := fmt.Sprintf("a backup of %s with Kubernetes %s, made by %s at %s (%s)", b.Cluster, terminal.Masked(b.Kubernetes), b.Node,
		b.Time.Local().Format(time.DateTime+" MST"), status.Size(b.size))
	if b.Leaderless {
		text += ". Its etcd had no leader, so other control planes may have had newer data"
	}
	return text
}

func (b checkedBackup) reader() io.Reader { return io.NewSectionReader(b.file, 0, b.size) }

// checkBackup reads a whole backup. Nothing of it is written anywhere.
func (r *running) checkBackup(file *os.File) (b checkedBackup, err error) {
	identity, err := backup.Identity(r.authority.BackupKey())
	if err != nil {
		return b, err
	}
	info, err := file.Stat()
	if err != nil {
		return b, err
	}
	if !info.Mode().IsRegular() {
		return b, errors.New("name the file of one backup")
	}
	b.file, b.size = file, info.Size()
	sum := sha256.New()
	b.Contents, err = backup.Read(io.TeeReader(b.reader(), sum), identity, r.trust, io.Discard)
	b.sha256 = hex.EncodeToString(sum.Sum(nil))
	return b, err
}

// openBackup checks a backup, and says what it is. The caller has to close its file.
func (o *options) openBackup(r *running, path string) (checkedBackup, error) {
	file, err := os.Open(path)
	if err != nil {
		return checkedBackup{}, err
	}
	b, err := r.checkBackup(file)
	switch {
	case err == nil:
		fmt.Fprintf(o.stderr, "gen: %s is good: %s\n", path, b)
		return b, nil
	case errors.Is(err, backup.ErrOtherKey):
		err = fmt.Errorf("%w; the key comes from %s and metadata.name, so both have to be those of the backup's cluster", err,
			o.secretsFile())
	case errors.Is(err, backup.ErrDamaged):
		err = fmt.Errorf("%w: copy it again, as binary data, or take another one", err)
	}
	return b, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
}
