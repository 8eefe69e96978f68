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

	"muster/internal/backup"
	"muster/internal/durable"
	"muster/internal/rendezvous"
)

// ErrNoFile says that a backup cannot be fetched to such a place.
var ErrNoFile = errors.New("name a file for the backup, so that it can be checked")

// FetchBackup lets a control plane make a backup, checks it, and writes it to a file or into a folder. Unless replace is
// set, it replaces only an older backup of the same cluster. If it leaves the file as it is, the new backup is next to
// it, and the error says so.
func (c *Cluster) FetchBackup(ctx context.Context, path string, replace bool) (Backup, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() || path != "" && os.IsPathSeparator(path[len(path)-1]) {
		return c.fetchInto(ctx, path)
	}
	if err := c.checkName(path, replace); err != nil {
		return Backup{}, err
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // the link stays
	}
	b, err := c.fetch(ctx, c.freeName(filepath.Dir(path), filepath.Base(path)))
	if err != nil {
		return b, fmt.Errorf("%s is not written: %w", path, err)
	}
	if !replace {
		if loss := c.loss(path, b); loss != "" {
			return b, fmt.Errorf("%s is not replaced: %s. If you do not need it any more, add -replace.\nThe new backup is in %s: %s",
				path, loss, b.Path, b)
		}
	}
	if err := durable.Rename(b.Path, path); err != nil {
		return b, fmt.Errorf("the new backup is in %s: %w", b.Path, err)
	}
	b.Path = path
	return b, nil
}

// fetchInto replaces nothing. But people restore the newest file of a folder, and delete the older ones.
func (c *Cluster) fetchInto(ctx context.Context, folder string) (Backup, error) {
	entries, _ := os.ReadDir(folder) // it need not be there yet
	path, before := c.freeName(folder, ""), ""
	for _, e := range entries {
		if backup.IsName(e.Name()) && strings.HasPrefix(e.Name(), c.Metadata.Name.V+"_") {
			before = filepath.Join(folder, e.Name())
		}
	}
	b, err := c.fetch(ctx, path)
	if err != nil {
		return b, fmt.Errorf("%s is not written: %w", path, err)
	}
	if before != "" {
		if loss := c.loss(before, b); loss != "" {
			b.Warnings = append(b.Warnings, fmt.Sprintf("keep %s: %s", before, loss))
		}
	}
	return b, nil
}

// freeName returns a path in a folder with a name that has the time, and that is neither a file's nor reserved.
func (c *Cluster) freeName(folder, reserved string) string {
	for at := c.options.Now(); ; at = at.Add(time.Second) {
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
	case path == "-" || path == "" || err == nil && !info.Mode().IsRegular():
		return ErrNoFile
	case err != nil || info.Size() == 0:
		return nil
	case backup.IsName(filepath.Base(path)) && !replace:
		return fmt.Errorf("%s is there already, and its name has the time of that backup: check it with %s, name its folder for a "+
			"new one, or add -replace", path, c.options.Command("backup", "-check", path))
	}
	file, err := os.Open(path)
	if err != nil {
		return nil // loss reports it, and there is a new backup all the same
	}
	defer file.Close()
	start := bufio.NewReader(file)
	if _, err := start.Peek(1); err == nil && !backup.LooksLike(start) {
		return fmt.Errorf("%s is there already, and is no backup: name another file", path)
	}
	return nil
}

// loss says what would be lost if a new backup took the place of a file, or is empty.
func (c *Cluster) loss(path string, fresh Backup) string {
	if info, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.Mode().IsRegular() && info.Size() == 0 {
		return ""
	}
	var old Backup
	file, err := os.Open(path)
	if err == nil {
		defer file.Close()
		old, err = c.checkBackup(file)
	}
	switch {
	case errors.Is(err, backup.ErrOtherKey):
		return "the key of this cluster does not open it, so it is another cluster's backup or some other file of age"
	case err != nil && !errors.Is(err, backup.ErrDatabase):
		return fmt.Sprintf("it cannot be read, so what it has is not known (%v)", err)
	case !old.sameCluster(fresh):
		return fmt.Sprintf("it is of another cluster (%s). The one that answers may be an empty one that blank machines have made",
			old.origin())
	case fresh.Doubt() != "":
		return "the new backup's " + fresh.Doubt()
	case old.Revision > fresh.Revision:
		return fmt.Sprintf("it has newer data, up to etcd's revision %d. The cluster that answers may be one that a restore has "+
			"replaced", old.Revision)
	}
	return ""
}

// fetch writes a new backup to a path that has no file. It asks members of etcd last whose data may be old or wrong.
func (c *Cluster) fetch(ctx context.Context, path string) (b Backup, err error) {
	identity, err := backup.Identity(c.BackupKey())
	if err != nil {
		return b, err
	}
	var sound, others []plane
	alarms := map[plane][]string{}
	for _, a := range c.askAll(ctx) {
		etcd := a.health.Etcd
		if alarms[a.plane] = etcd.Alarms; (backup.Description{Leaderless: !etcd.Leader, Alarms: etcd.Alarms}).Doubt() == "" {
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
			if errors.Is(err, backup.ErrDatabase) {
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
