package operate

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

	"muster/internal/backup"
	"muster/internal/durable"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/internal/status"
	"muster/internal/terminal"
)

// ErrNoFile says that a backup cannot be fetched to such a place.
var ErrNoFile = errors.New("name a file for the backup, so that it can be checked")

// BackupKey returns the key of age that opens all backups of the cluster.
func (c *Cluster) BackupKey() credential.Secret { return c.authority.BackupKey() }

// FetchBackup lets a control plane make a backup, checks it, and writes it to a file or into a folder.
func (c *Cluster) FetchBackup(ctx context.Context, path string) (b Backup, err error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() || path != "" && os.IsPathSeparator(path[len(path)-1]) {
		path = filepath.Join(path, backup.Description{Cluster: c.Metadata.Name.V, Time: c.options.Now(), Node: "fetched"}.Name())
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // the link stays
	}
	if err := mayReplace(path); err != nil {
		return b, err
	}
	identity, err := backup.Identity(c.authority.BackupKey())
	if err != nil {
		return b, err
	}
	// A member of etcd without a leader may have old data, so it is asked last.
	answers := c.askAll(ctx)
	var led, others []plane
	for _, a := range answers {
		if a.health.Etcd.Leader {
			led = append(led, a.plane)
		} else {
			others = append(others, a.plane)
		}
	}
	if err := c.first(slices.Concat(led, others), "make a backup", func(p plane) error {
		return durable.Write(path, func(file *os.File) error {
			if err := p.Backup(ctx, rendezvous.BackupRequest{Recipient: identity.Recipient().String()}, file); err != nil {
				return err
			}
			b, err = c.checkBackup(file)
			return err
		})
	}); err != nil {
		return b, fmt.Errorf("%s is not written: %w", path, err)
	}
	b.Path = path
	return b, nil
}

// mayReplace refuses a file that is no backup, because its name is probably a mistake.
func mayReplace(path string) error {
	info, err := os.Stat(path)
	switch {
	case path == "-" || path == "" || err == nil && !info.Mode().IsRegular():
		return ErrNoFile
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

// Backup is a backup that is whole, and that a control plane of the cluster has signed.
type Backup struct {
	backup.Contents
	Path   string
	file   *os.File
	sha256 string
	size   int64
}

func (b Backup) String() string {
	text := fmt.Sprintf("a backup of %s with Kubernetes %s, made by %s at %s (%s)", b.Cluster, terminal.Masked(b.Kubernetes), b.Node,
		b.Time.Local().Format(time.DateTime+" MST"), status.Size(b.size))
	if b.Leaderless {
		text += ". Its etcd had no leader, so other control planes may have had newer data"
	}
	return text
}

func (b Backup) reader() io.Reader { return io.NewSectionReader(b.file, 0, b.size) }

// checkBackup reads a whole backup. Nothing of it is written anywhere.
func (c *Cluster) checkBackup(file *os.File) (b Backup, err error) {
	identity, err := backup.Identity(c.authority.BackupKey())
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
	b.Contents, err = backup.Read(io.TeeReader(b.reader(), sum), identity, c.trust, io.Discard)
	b.sha256 = hex.EncodeToString(sum.Sum(nil))
	return b, err
}

// Close closes the file of a backup that OpenBackup has returned.
func (b Backup) Close() error { return b.file.Close() }

// OpenBackup checks a backup. The caller has to close it.
func (c *Cluster) OpenBackup(path string) (Backup, error) {
	file, err := os.Open(path)
	if err != nil {
		return Backup{}, err
	}
	b, err := c.checkBackup(file)
	switch {
	case err == nil:
		b.Path = path
		return b, nil
	case errors.Is(err, backup.ErrOtherKey):
		err = fmt.Errorf("%w; the key comes from %s and metadata.name, so both have to be those of the backup's cluster", err,
			c.options.Secrets)
	case errors.Is(err, backup.ErrDamaged):
		err = fmt.Errorf("%w: copy it again, as binary data, or take another one", err)
	}
	return b, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
}
