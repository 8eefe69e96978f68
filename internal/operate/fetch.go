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

// ErrNoFile says that a backup cannot be fetched to such a place.
var ErrNoFile = errors.New("name a file for the backup, so that it can be checked")

// FetchBackup lets a control plane make a backup, checks it, and writes it to a file or into a folder. Unless replace is
// set, it replaces only an older backup of the same cluster. If it leaves the file as it is, the new backup is next to
// it, and the error says so. An older backup that has data which the new one lacks gets a name with its time.
func (c *Cluster) FetchBackup(ctx context.Context, path string, replace bool) (Backup, error) {
	if info, err := os.Stat(path); (err == nil && info.IsDir()) || (path != "" && os.IsPathSeparator(path[len(path)-1])) {
		return c.fetchInto(ctx, path)
	}
	if err := c.checkName(path, replace); err != nil {
		return Backup{}, err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // the link stays
	}
	b, err := c.fetch(ctx, c.freeName(filepath.Dir(path), filepath.Base(path), c.options.Now()))
	if err != nil {
		return b, fmt.Errorf("%s is not written: %w", path, err)
	}
	if !replace {
		if err := c.makeRoom(path, &b); err != nil {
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

// makeRoom returns an error unless a fresh backup may get the name of a file. If that file is still needed, it is renamed.
func (c *Cluster) makeRoom(path string, fresh *Backup) error {
	lost := c.loss(path, *fresh)
	switch {
	case lost.why == "":
		return nil
	case lost.made.IsZero():
		return errors.New(lost.why)
	}
	kept := c.freeName(filepath.Dir(path), filepath.Base(path), lost.made)
	if err := durable.Rename(path, kept); err != nil {
		return fmt.Errorf("%s, and it cannot be renamed: %w", lost.why, err)
	}
	fresh.Warnings = append(fresh.Warnings, fmt.Sprintf("the former %s is kept as %s: %s", path, kept, lost.why))
	return nil
}

// fetchInto replaces nothing. But people restore the newest file of a folder, and delete the older ones.
func (c *Cluster) fetchInto(ctx context.Context, folder string) (Backup, error) {
	entries, _ := os.ReadDir(folder) // it need not be there yet
	path := c.freeName(folder, "", c.options.Now())
	var before string
	for _, e := range entries {
		if backup.IsFileName(e.Name()) && strings.HasPrefix(e.Name(), c.Metadata.Name.V+"_") {
			before = filepath.Join(folder, e.Name())
		}
	}
	b, err := c.fetch(ctx, path)
	if err != nil {
		return b, fmt.Errorf("%s is not written: %w", path, err)
	}
	if before != "" {
		if lost := c.loss(before, b); lost.why != "" {
			b.Warnings = append(b.Warnings, fmt.Sprintf("keep %s: %s", before, lost.why))
		}
	}
	return b, nil
}

// freeName returns a path in a folder with a name that has about this time, and that is neither a file's nor reserved.
func (c *Cluster) freeName(folder, reserved string, at time.Time) string {
	for ; ; at = at.Add(time.Second) {
		name := backup.Description{Cluster: c.Metadata.Name.V, Time: at, Node: "fetched"}.Name()
		if _, err := os.Lstat(filepath.Join(folder, name)); err != nil && name != reserved {
			return filepath.Join(folder, name)
		}
	}
}

// checkName refuses a file whose name is probably a mistake.
func (c *Cluster) checkName(path string, replace bool) error {
	info, err := os.Stat(path)
	switch {
	case path == "-" || path == "" || (err == nil && !info.Mode().IsRegular()):
		return ErrNoFile
	case err != nil || info.Size() == 0:
		return nil
	case backup.IsFileName(filepath.Base(path)) && !replace:
		return fmt.Errorf("%s already exists, and its name has the time of that backup: check it with %s, specify its directory to get a "+
			"new file, or add -replace", path, c.options.Hints.Command("backup", "-check", path))
	}
	file, err := os.Open(path)
	if err != nil {
		return nil // loss reports it, and there is a new backup all the same
	}
	defer file.Close()
	start := bufio.NewReader(file)
	if _, err := start.Peek(1); err == nil && !backup.HasAgeHeader(start) {
		return fmt.Errorf("%s is there already, and is no backup: name another file", path)
	}
	return nil
}

// loss is what would be lost if a new backup took the place of a file.
type loss struct {
	// why is empty if nothing would be lost.
	why string
	// made is the time of the old backup. It is set only if the new one is the right one for the name all the same.
	made time.Time
}

func (c *Cluster) loss(path string, fresh Backup) loss {
	if info, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) || (err == nil && info.Mode().IsRegular() && info.Size() == 0) {
		return loss{}
	}
	old, err := c.checkFile(path)
	switch {
	case errors.Is(err, backup.ErrWrongKey):
		return loss{why: "the key of this cluster does not open it, so it is another cluster's backup or some other file of age, " +
			"or from before a rotation"}
	case err != nil && !errors.Is(err, backup.ErrDatabaseDamaged):
		return loss{why: fmt.Sprintf("it cannot be read, so what it has is not known (%v)", err)}
	case !old.sameCluster(fresh):
		return loss{why: fmt.Sprintf("it belongs to another cluster (%s). The cluster that answers may be an empty one that blank "+
			"machines have created, or one that was restored with -new-cas", old.origin())}
	case fresh.SuspectReason() != "":
		return loss{why: "the new backup's " + fresh.SuspectReason()}
	case old.Revision > fresh.Revision:
		return loss{why: fmt.Sprintf("it has newer data, up to etcd's revision %d. The cluster that answers may be one that a restore "+
			"has replaced", old.Revision)}
	case old.precedesRestoreOf(fresh):
		return loss{why: "the cluster was restored since, so it may be the only copy of data that the restore rolled back", made: old.Time}
	case err == nil && old.ZeroedPages == 0 && fresh.ZeroedPages > 0:
		return loss{why: "its database has no pages of zeros, and that of the new backup has", made: old.Time}
	}
	return loss{}
}

// checkFile is checkBackup for a file that is not needed afterwards.
func (c *Cluster) checkFile(path string) (Backup, error) {
	file, err := os.Open(path)
	if err != nil {
		return Backup{}, err
	}
	defer file.Close()
	return c.checkBackup(file)
}

// fetch writes a new backup to a path that has no file. It asks members of etcd last whose data may be old or wrong.
func (c *Cluster) fetch(ctx context.Context, path string) (b Backup, err error) {
	identity, err := backup.ParseIdentity(c.BackupKey())
	if err != nil {
		return b, err
	}
	var sound, others []plane
	alarms := map[plane][]string{}
	for _, a := range c.askAll(ctx) {
		etcd := a.health.Etcd
		alarms[a.plane] = etcd.Alarms
		member := backup.Description{Leaderless: !etcd.HasLeader, Alarms: etcd.Alarms}
		if member.SuspectReason() == "" {
			sound = append(sound, a.plane)
		} else {
			others = append(others, a.plane)
		}
	}
	var passedOver []string
	err = c.first(slices.Concat(sound, others), "make a backup", func(p plane) error {
		return durable.Write(path, func(file *os.File) error {
			if err := p.Backup(ctx, rendezvous.BackupRequest{Recipient: identity.Recipient().String()}, file); err != nil {
				return err
			}
			b, err = c.checkBackup(file)
			if errors.Is(err, backup.ErrDatabaseDamaged) {
				passedOver = append(passedOver, fmt.Sprintf("the backup of %s is not kept: %v", b.Node, err))
				return rendezvous.Errorf(rendezvous.CodeUnavailable, "%s", passedOver[len(passedOver)-1])
			}
			if len(b.Alarms) == 0 {
				b.Alarms = alarms[p] // earlier releases do not write them into the backup
			}
			return err
		})
	})
	b.Path, b.Warnings = path, append(b.Warnings, passedOver...)
	return b, err
}
