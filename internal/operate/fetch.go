package operate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
)

// ErrNotRegularFile means that the destination of a backup is not a regular file, but for example "-" or a device.
var ErrNotRegularFile = errors.New("name a file for the backup, so that it can be checked")

// FetchBackup has a control plane create a backup, verifies the backup, and writes it to a file or into a directory.
//
// Unless replace is set, FetchBackup overwrites only an older backup of the same cluster. If it refuses to overwrite
// the file, it saves the new backup next to the file, and the error reports that path. An older backup with data that
// the new backup lacks is kept under a timestamped name.
func (c *Cluster) FetchBackup(ctx context.Context, path string, replace bool) (Backup, error) {
	if info, err := os.Stat(path); (err == nil && info.IsDir()) || (path != "" && os.IsPathSeparator(path[len(path)-1])) {
		return c.fetchBackupIntoDir(ctx, path)
	}
	if err := c.checkBackupDestination(path, replace); err != nil {
		return Backup{}, err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // replace the target, not the symlink
	}
	b, err := c.downloadBackup(ctx, c.unusedBackupPath(filepath.Dir(path), filepath.Base(path), c.options.Now()))
	if err != nil {
		return b, fmt.Errorf("%s is not written: %w", path, err)
	}
	if !replace {
		if err := c.prepareOverwrite(path, &b); err != nil {
			return b, fmt.Errorf("%s is not replaced: %w. If you do not need it any more, add -replace.\nThe new backup is in %s: %s",
				path, err, b.Path, b)
		}
	}
	if err := durable.Rename(b.Path, path); err != nil {
		return b, fmt.Errorf("the new backup is in %s: %w", b.Path, err)
	}
	b.Path = path
	return b, nil
}

// prepareOverwrite returns an error unless the new backup may be moved to path. If the old backup at path is still
// needed, prepareOverwrite renames it first.
func (c *Cluster) prepareOverwrite(path string, fresh *Backup) error {
	lost := c.assessOverwrite(path, *fresh)
	switch {
	case lost.reason == "":
		return nil
	case lost.oldBackupTime.IsZero():
		return errors.New(lost.reason)
	}
	kept := c.unusedBackupPath(filepath.Dir(path), filepath.Base(path), lost.oldBackupTime)
	if err := durable.Rename(path, kept); err != nil {
		return fmt.Errorf("%s, and it cannot be renamed: %w", lost.reason, err)
	}
	fresh.Warnings = append(fresh.Warnings, fmt.Sprintf("the former %s is kept as %s: %s", path, kept, lost.reason))
	return nil
}

// fetchBackupIntoDir writes a backup to a new file in dir. It warns if the previous backup must be kept, because users
// tend to restore the newest file and delete the older files.
func (c *Cluster) fetchBackupIntoDir(ctx context.Context, dir string) (Backup, error) {
	entries, _ := os.ReadDir(dir) // the directory need not exist yet
	path := c.unusedBackupPath(dir, "", c.options.Now())
	var before string
	for _, e := range entries {
		if backup.IsFileName(e.Name()) && strings.HasPrefix(e.Name(), c.Metadata.Name.V+"_") {
			before = filepath.Join(dir, e.Name())
		}
	}
	b, err := c.downloadBackup(ctx, path)
	if err != nil {
		return b, fmt.Errorf("%s is not written: %w", path, err)
	}
	if before != "" {
		if lost := c.assessOverwrite(before, b); lost.reason != "" {
			b.Warnings = append(b.Warnings, fmt.Sprintf("keep %s: %s", before, lost.reason))
		}
	}
	return b, nil
}

// unusedBackupPath returns a path in dir for a backup with the given time. It advances the time in the file name until
// the name is unused and differs from reserved.
func (c *Cluster) unusedBackupPath(dir, reserved string, at time.Time) string {
	for ; ; at = at.Add(time.Second) {
		name := backup.Description{Cluster: c.Metadata.Name.V, Time: at, Node: "fetched"}.FileName()
		if _, err := os.Lstat(filepath.Join(dir, name)); err != nil && name != reserved {
			return filepath.Join(dir, name)
		}
	}
}

// checkBackupDestination rejects a destination file that the user has probably specified by mistake.
func (c *Cluster) checkBackupDestination(path string, replace bool) error {
	info, err := os.Stat(path)
	switch {
	case path == "-" || path == "" || (err == nil && !info.Mode().IsRegular()):
		return ErrNotRegularFile
	case err != nil || info.Size() == 0:
		return nil
	case backup.IsFileName(filepath.Base(path)) && !replace:
		return fmt.Errorf("%s already exists, and its name has the time of that backup: check it with %s, specify its directory to get a "+
			"new file, or add -replace", path, c.options.Hints.Command("backup", "-check", path))
	}
	file, err := os.Open(path)
	if err != nil {
		return nil // assessOverwrite reports this error, after the new backup is fetched
	}
	defer file.Close()
	start := bufio.NewReader(file)
	if _, err := start.Peek(1); err == nil && !backup.HasAgeHeader(start) {
		return fmt.Errorf("%s is there already, and is no backup: name another file", path)
	}
	return nil
}

// overwriteRisk describes the data that would be lost if a new backup overwrote an existing file.
type overwriteRisk struct {
	// reason is empty if no data would be lost.
	reason string
	// oldBackupTime is the time of the old backup. It is set only if the new backup may take the file name after the
	// old backup is renamed.
	oldBackupTime time.Time
}

func (c *Cluster) assessOverwrite(path string, fresh Backup) overwriteRisk {
	if info, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) || (err == nil && info.Mode().IsRegular() && info.Size() == 0) {
		return overwriteRisk{}
	}
	old, err := c.verifyBackupFile(path)
	switch {
	case errors.Is(err, backup.ErrWrongKey):
		return overwriteRisk{reason: "the key of this cluster does not open it, so it is another cluster's backup or " +
			"some other file of age, or from before a rotation"}
	case err != nil && !errors.Is(err, backup.ErrDatabaseDamaged):
		return overwriteRisk{reason: fmt.Sprintf("it cannot be read, so what it has is not known (%v)", err)}
	case !old.isSameCluster(fresh):
		return overwriteRisk{reason: fmt.Sprintf(
			"it belongs to another cluster (%s). The cluster that answers may be an empty one that blank "+
				"machines have created, or one that was restored with -new-cas", old.describeOrigin())}
	case fresh.SuspectReason() != "":
		return overwriteRisk{reason: "the new backup's " + fresh.SuspectReason()}
	case old.Revision > fresh.Revision:
		return overwriteRisk{reason: fmt.Sprintf(
			"it has newer data, up to etcd's revision %d. The cluster that answers may be one that a restore "+
				"has replaced", old.Revision)}
	case old.precedesRestoreOf(fresh):
		return overwriteRisk{reason: "the cluster was restored since, so it may be the only copy of data that the restore rolled back",
			oldBackupTime: old.Time}
	case err == nil && old.ZeroedPages == 0 && fresh.ZeroedPages > 0:
		return overwriteRisk{reason: "its database has no pages of zeros, and that of the new backup has", oldBackupTime: old.Time}
	}
	return overwriteRisk{}
}

// verifyBackupFile opens, verifies and closes a backup file.
func (c *Cluster) verifyBackupFile(path string) (Backup, error) {
	file, err := os.Open(path)
	if err != nil {
		return Backup{}, err
	}
	defer file.Close()
	return c.verifyBackup(file)
}

// downloadBackup writes a new backup to an unused path. Control planes whose etcd member may have stale or corrupt
// data are tried last.
func (c *Cluster) downloadBackup(ctx context.Context, path string) (b Backup, err error) {
	identity, err := backup.ParseIdentity(c.BackupKey())
	if err != nil {
		return b, err
	}
	var healthy, others []controlPlaneClient
	alarms := map[controlPlaneClient][]string{}
	for _, a := range c.queryAllHealth(ctx) {
		etcd := a.health.Etcd
		alarms[a.controlPlaneClient] = etcd.Alarms
		member := backup.Description{Leaderless: !etcd.HasLeader, Alarms: etcd.Alarms}
		if member.SuspectReason() == "" {
			healthy = append(healthy, a.controlPlaneClient)
		} else {
			others = append(others, a.controlPlaneClient)
		}
	}
	var skipped []string
	err = c.tryControlPlanes(slices.Concat(healthy, others), "make a backup", func(p controlPlaneClient) error {
		return durable.Write(path, func(file *os.File) error {
			if err := p.Backup(ctx, rendezvous.BackupRequest{Recipient: identity.Recipient().String()}, file); err != nil {
				return err
			}
			b, err = c.verifyBackup(file)
			if errors.Is(err, backup.ErrDatabaseDamaged) {
				skipped = append(skipped, fmt.Sprintf("the backup of %s is not kept: %v", b.Node, err))
				return rendezvous.Errorf(rendezvous.CodeUnavailable, "%s", skipped[len(skipped)-1])
			}
			if len(b.Alarms) == 0 {
				b.Alarms = alarms[p] // earlier releases do not record alarms in the backup
			}
			return err
		})
	})
	b.Path, b.Warnings = path, append(b.Warnings, skipped...)
	return b, err
}
