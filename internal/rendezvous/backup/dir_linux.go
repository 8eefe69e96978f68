package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"muster/internal/base/durable"
)

// Dir is the directory in which a control plane keeps its backups. It may be a network share that also holds backups
// of other machines, even of a lost machine with the same name. So each machine keeps an index of its backups, and
// lists or deletes only indexed files. The index, the LastRun file and the lock file are next to the directory, on the
// local disk.
type Dir string

// LocalBackup is the index entry of a backup that this machine created.
type LocalBackup struct {
	Path string    `json:"path"`
	Time time.Time `json:"time"`
	// Recipient is the public key for which the backup is encrypted. It is empty for backups from earlier releases.
	Recipient string `json:"recipient,omitempty"`
	// History is the backup's Contents.HistoryID. It is empty for backups from earlier releases.
	History string `json:"history,omitempty"`
}

func (f Dir) indexPath() string { return string(f) + ".own.json" }

// readIndex returns the index of this machine's backups, and whether the index exists. A corrupt index counts as
// missing, so that backups continue.
func (f Dir) readIndex() (all []LocalBackup, found bool) {
	if durable.ReadJSON(f.indexPath(), &all) != nil {
		return nil, false
	}
	return all, all != nil
}

// partitionByExistence separates the backups whose files exist from the backups whose files are missing.
func partitionByExistence(all []LocalBackup) (present, absent []LocalBackup, err error) {
	for _, k := range all {
		switch _, err := os.Lstat(k.Path); {
		case err == nil:
			present = append(present, k)
		case errors.Is(err, fs.ErrNotExist):
			absent = append(absent, k)
		default:
			return nil, nil, err
		}
	}
	return present, absent, nil
}

// List returns this machine's backups in creation order, regardless of their timestamps.
func (f Dir) List() ([]LocalBackup, error) {
	all, _ := f.readIndex()
	present, _, err := partitionByExistence(all)
	return present, err
}

// FindUnindexed returns the backups that an earlier release created on this machine, if no index exists yet. Such a
// backup has this cluster's and node's names, is newer than the file setUp, and is on the same file system as setUp.
// Files on a network share are skipped, because another machine may have created them.
func (f Dir) FindUnindexed(cluster, node, setUp string) (all []LocalBackup, err error) {
	var mark, dir syscall.Stat_t
	if _, found := f.readIndex(); found || syscall.Stat(setUp, &mark) != nil || syscall.Stat(string(f), &dir) != nil ||
		mark.Dev != dir.Dev {
		return nil, nil
	}
	entries, err := os.ReadDir(string(f)) // sorted by name, and therefore by time
	for _, e := range entries {
		d, named := parseFileName(e.Name())
		if named && d.Cluster == cluster && d.Node == node && d.Time.Unix() >= int64(mark.Mtim.Sec) {
			all = append(all, LocalBackup{Path: filepath.Join(string(f), e.Name()), Time: d.Time})
		}
	}
	return all, err
}

// InitIndex creates the index from the result of FindUnindexed, unless the index exists. The caller must hold the
// Lock.
func (f Dir) InitIndex(unlisted []LocalBackup) error {
	if _, found := f.readIndex(); found {
		return nil
	}
	return f.writeIndex(unlisted)
}

func (f Dir) writeIndex(all []LocalBackup) error {
	return durable.WriteJSON(f.indexPath(), append([]LocalBackup{}, all...))
}

// parseFileName is the inverse of Description.FileName.
func parseFileName(name string) (d Description, named bool) {
	parts := strings.Split(strings.TrimSuffix(name, fileSuffix), "_")
	if len(parts) != 3 {
		return d, false
	}
	made, err := time.Parse(timestampLayout, parts[1])
	d = Description{Cluster: parts[0], Time: made, Node: parts[2]}
	return d, err == nil && d.FileName() == name
}

// Lock prevents other processes on this machine from adding backups until unlock is called.
func (f Dir) Lock() (unlock func(), err error) {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(string(f)+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = lock.Close() } // nothing was written, so the error is irrelevant
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		unlock()
		return nil, fmt.Errorf("another backup is being made in %s: %w", f, err)
	}
	return unlock, nil
}

// MinFreeDiskBytes is the disk space that a backup must leave free. etcd usually shares the disk, and exits if it
// cannot create a 64 MB WAL file.
const MinFreeDiskBytes = 256 << 20

// maxMissingBackups limits the index entries whose files are missing. Such entries are kept, because the directory may
// only be unmounted.
const maxMissingBackups = 100

// Add writes a new backup, and then deletes the oldest backups until keep remain. The newest backup of every other
// HistoryID is never deleted, and does not count toward keep. If writing fails, the directory is unchanged. The caller
// must hold the Lock.
func (f Dir) Add(c Contents, recipient string, keep int, write func(io.Writer) error) (string, error) {
	added := LocalBackup{Path: filepath.Join(string(f), c.FileName()), Time: c.Time, Recipient: recipient, History: c.HistoryID()}
	all, _ := f.readIndex()
	older := slices.DeleteFunc(slices.Clone(all), func(k LocalBackup) bool { return k.Path == added.Path })
	if _, err := os.Lstat(added.Path); err == nil && len(older) == len(all) {
		return "", fmt.Errorf("%s is there already, and this machine has not made it", added.Path)
	}
	present, absent, err := partitionByExistence(older)
	if err != nil {
		return "", err
	}
	// Find the temporary files that durable.Write left behind in killed runs.
	parts, _ := filepath.Glob(filepath.Join(string(f), "."+c.Cluster+"_*_"+c.Node+fileSuffix+".*"))
	for _, part := range parts {
		if err := os.Remove(part); err != nil {
			return "", err
		}
	}
	// Update the index first, so that a power cut cannot leave an unindexed backup, which would never be deleted.
	if err := f.writeIndex(append(older, added)); err != nil {
		return "", err
	}
	if err := durable.Write(added.Path, func(file *os.File) error { return write(diskReserveWriter{file}) }); err != nil {
		return "", cmp.Or(err, f.writeIndex(all))
	}
	gone := absent[:max(0, len(absent)-maxMissingBackups)]
	counted := prunableBackups(present, added.History)
	for _, k := range counted[:max(0, len(counted)-max(0, keep-1))] {
		if failed := os.Remove(k.Path); failed != nil {
			err = cmp.Or(err, failed)
		} else {
			gone = append(gone, k)
		}
	}
	left := slices.DeleteFunc(older, func(k LocalBackup) bool { return slices.Contains(gone, k) })
	return added.Path, errors.Join(err, f.writeIndex(append(left, added)))
}

// prunableBackups returns the backups that may be deleted in favor of a new backup with the given HistoryID. It
// excludes the newest backup of every other HistoryID, because the last backup before a restore has data that the
// cluster has since lost.
func prunableBackups(present []LocalBackup, history string) []LocalBackup {
	last := map[string]LocalBackup{}
	for _, k := range present {
		last[k.History] = k
	}
	return slices.DeleteFunc(slices.Clone(present), func(k LocalBackup) bool {
		return k.History != "" && k.History != history && k == last[k.History]
	})
}

// diskReserveWriter writes to a file, and fails if the disk has less than MinFreeDiskBytes free.
type diskReserveWriter struct{ file *os.File }

func (s diskReserveWriter) Write(p []byte) (int, error) {
	var disk syscall.Statfs_t
	if err := syscall.Fstatfs(int(s.file.Fd()), &disk); err != nil {
		return 0, err
	}
	if disk.Bavail*uint64(disk.Bsize) < MinFreeDiskBytes {
		return 0, fmt.Errorf("%w: a backup leaves %d MiB free for etcd; make room, or keep fewer backups", syscall.ENOSPC,
			MinFreeDiskBytes>>20)
	}
	return s.file.Write(p)
}

// LastRun is the saved result of a control plane's most recent backup run.
type LastRun struct {
	// Copied is the path of the last backup that Settings.Command copied off the machine.
	Copied string `json:"copied,omitempty"`
	// Failure is the error message of the last run, or empty.
	Failure string `json:"failure,omitempty"`
}

// ReadLastRun returns the result that WriteLastRun saved.
func (f Dir) ReadLastRun() (LastRun, error) {
	var n LastRun
	err := durable.ReadJSON(string(f)+".json", &n)
	return n, err
}

// WriteLastRun saves the result of a backup run, and replaces the previous result.
func (f Dir) WriteLastRun(n LastRun) error { return durable.WriteJSON(string(f)+".json", n) }
