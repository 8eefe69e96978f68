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

// Dir is where a control plane keeps its backups. It may be on a server, with the backups of other machines, and of
// a lost one that had the same names. So only the files that this machine has listed count, and only those are removed.
// The list, the notes and the lock are next to the folder, on the machine's own disk.
type Dir string

// LocalBackup is one of this machine's backups.
type LocalBackup struct {
	Path string    `json:"path"`
	Time time.Time `json:"time"`
	// Recipient is the key that it is encrypted for. It is not known of the backups of earlier releases.
	Recipient string `json:"recipient,omitempty"`
	// History is that of its Contents. It is not known of the backups of earlier releases either.
	History string `json:"history,omitempty"`
}

func (f Dir) indexPath() string { return string(f) + ".own.json" }

// readIndex returns the list, and whether there is one. A damaged list counts as none, so that backups go on.
func (f Dir) readIndex() (all []LocalBackup, found bool) {
	if durable.ReadJSON(f.indexPath(), &all) != nil {
		return nil, false
	}
	return all, all != nil
}

// partitionByExistence tells the backups that are in the folder from those that are not.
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

// List returns this machine's backups in the order in which they were made, whatever the clock said.
func (f Dir) List() ([]LocalBackup, error) {
	all, _ := f.readIndex()
	present, _, err := partitionByExistence(all)
	return present, err
}

// FindUnindexed returns the backups that an earlier release has made here, if there is no list yet. They have this machine's
// names, are on the same file system as the file setUp, and are younger than it. On a server they could be anybody's.
func (f Dir) FindUnindexed(cluster, node, setUp string) (all []LocalBackup, err error) {
	var mark, dir syscall.Stat_t
	if _, found := f.readIndex(); found || syscall.Stat(setUp, &mark) != nil || syscall.Stat(string(f), &dir) != nil ||
		mark.Dev != dir.Dev {
		return nil, nil
	}
	entries, err := os.ReadDir(string(f)) // sorted by name, and so by time
	for _, e := range entries {
		d, named := parseFileName(e.Name())
		if named && d.Cluster == cluster && d.Node == node && d.Time.Unix() >= int64(mark.Mtim.Sec) {
			all = append(all, LocalBackup{Path: filepath.Join(string(f), e.Name()), Time: d.Time})
		}
	}
	return all, err
}

// InitIndex begins the list with the result of Unlisted. The caller has the Lock.
func (f Dir) InitIndex(unlisted []LocalBackup) error {
	if _, found := f.readIndex(); found {
		return nil
	}
	return f.writeIndex(unlisted)
}

func (f Dir) writeIndex(all []LocalBackup) error {
	return durable.WriteJSON(f.indexPath(), append([]LocalBackup{}, all...))
}

// parseFileName is the reverse of Description.FileName.
func parseFileName(name string) (d Description, named bool) {
	parts := strings.Split(strings.TrimSuffix(name, fileSuffix), "_")
	if len(parts) != 3 {
		return d, false
	}
	made, err := time.Parse(timestampLayout, parts[1])
	d = Description{Cluster: parts[0], Time: made, Node: parts[2]}
	return d, err == nil && d.FileName() == name
}

// Lock keeps other programs on this machine from adding backups until unlock is called.
func (f Dir) Lock() (unlock func(), err error) {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(string(f)+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = lock.Close() } // nothing was written
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		unlock()
		return nil, fmt.Errorf("another backup is being made in %s: %w", f, err)
	}
	return unlock, nil
}

// MinFreeDiskBytes is the room in bytes that a backup leaves on the disk. etcd is mostly on the same one, and ends if it cannot
// add a file of 64 MB to its log.
const MinFreeDiskBytes = 256 << 20

// maxMissingBackups is how many backups stay in the list although their files are not there. They come back if the folder was
// only not mounted.
const maxMissingBackups = 100

// Add adds a backup, and then removes those that were made first until keep are left. The last one of each other history
// stays, and does not count. If Add fails, the folder is as it was. The caller has the Lock.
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
	parts, _ := filepath.Glob(filepath.Join(string(f), "."+c.Cluster+"_*_"+c.Node+fileSuffix+".*")) // of killed runs, see durable.Write
	for _, part := range parts {
		if err := os.Remove(part); err != nil {
			return "", err
		}
	}
	// It is listed first, so that a power cut leaves no backup that nobody removes.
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

// prunableBackups returns the backups whose place a new one of this history may take. After a restore, the last backup from
// before it has data that the cluster has lost.
func prunableBackups(present []LocalBackup, history string) []LocalBackup {
	last := map[string]LocalBackup{}
	for _, k := range present {
		last[k.History] = k
	}
	return slices.DeleteFunc(slices.Clone(present), func(k LocalBackup) bool {
		return k.History != "" && k.History != history && k == last[k.History]
	})
}

// diskReserveWriter is a file that leaves Reserve free.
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

// LastRun are what a control plane remembers of its last run.
type LastRun struct {
	// Copied is the path of the last backup that the command has copied.
	Copied string `json:"copied,omitempty"`
	// Failure says why the last run failed.
	Failure string `json:"failure,omitempty"`
}

// ReadLastRun returns what Note wrote last.
func (f Dir) ReadLastRun() (LastRun, error) {
	var n LastRun
	err := durable.ReadJSON(string(f)+".json", &n)
	return n, err
}

// WriteLastRun replaces the notes.
func (f Dir) WriteLastRun(n LastRun) error { return durable.WriteJSON(string(f)+".json", n) }
