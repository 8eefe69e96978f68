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

// Folder is where a control plane keeps its backups. It may be on a server, with the backups of other machines, and of
// a lost one that had the same names. So only the files that this machine has listed count, and only those are removed.
// The list, the notes and the lock are next to the folder, on the machine's own disk.
type Folder string

// Kept is one of this machine's backups.
type Kept struct {
	Path string    `json:"path"`
	Time time.Time `json:"time"`
	// Recipient is the key that it is encrypted for. It is not known of the backups of earlier releases.
	Recipient string `json:"recipient,omitempty"`
	// History is that of its Contents. It is not known of the backups of earlier releases either.
	History string `json:"history,omitempty"`
}

func (f Folder) listPath() string { return string(f) + ".own.json" }

// listed returns the list, and whether there is one. A damaged list counts as none, so that backups go on.
func (f Folder) listed() (all []Kept, found bool) {
	if durable.ReadJSON(f.listPath(), &all) != nil {
		return nil, false
	}
	return all, all != nil
}

// split tells the backups that are in the folder from those that are not.
func split(all []Kept) (present, absent []Kept, err error) {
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
func (f Folder) List() ([]Kept, error) {
	all, _ := f.listed()
	present, _, err := split(all)
	return present, err
}

// Unlisted returns the backups that an earlier release has made here, if there is no list yet. They have this machine's
// names, are on the same file system as the file setUp, and are younger than it. On a server they could be anybody's.
func (f Folder) Unlisted(cluster, node, setUp string) (all []Kept, err error) {
	var mark, folder syscall.Stat_t
	if _, found := f.listed(); found || syscall.Stat(setUp, &mark) != nil || syscall.Stat(string(f), &folder) != nil ||
		mark.Dev != folder.Dev {
		return nil, nil
	}
	entries, err := os.ReadDir(string(f)) // sorted by name, and so by time
	for _, e := range entries {
		d, named := describedBy(e.Name())
		if named && d.Cluster == cluster && d.Node == node && d.Time.Unix() >= int64(mark.Mtim.Sec) {
			all = append(all, Kept{Path: filepath.Join(string(f), e.Name()), Time: d.Time})
		}
	}
	return all, err
}

// Adopt begins the list with the result of Unlisted. The caller has the Lock.
func (f Folder) Adopt(unlisted []Kept) error {
	if _, found := f.listed(); found {
		return nil
	}
	return f.writeList(unlisted)
}

func (f Folder) writeList(all []Kept) error {
	return durable.WriteJSON(f.listPath(), append([]Kept{}, all...))
}

// describedBy is the reverse of Description.Name.
func describedBy(name string) (d Description, named bool) {
	parts := strings.Split(strings.TrimSuffix(name, suffix), "_")
	if len(parts) != 3 {
		return d, false
	}
	made, err := time.Parse(stamp, parts[1])
	d = Description{Cluster: parts[0], Time: made, Node: parts[2]}
	return d, err == nil && d.Name() == name
}

// Lock keeps other programs on this machine from adding backups until unlock is called.
func (f Folder) Lock() (unlock func(), err error) {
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

// Reserve is the room in bytes that a backup leaves on the disk. etcd is mostly on the same one, and ends if it cannot
// add a file of 64 MB to its log.
const Reserve = 256 << 20

// maxAbsent is how many backups stay in the list although their files are not there. They come back if the folder was
// only not mounted.
const maxAbsent = 100

// Add adds a backup, and then removes those that were made first until keep are left. The last one of each other history
// stays, and does not count. If Add fails, the folder is as it was. The caller has the Lock.
func (f Folder) Add(c Contents, recipient string, keep int, write func(io.Writer) error) (string, error) {
	added := Kept{Path: filepath.Join(string(f), c.Name()), Time: c.Time, Recipient: recipient, History: c.History()}
	all, _ := f.listed()
	older := slices.DeleteFunc(slices.Clone(all), func(k Kept) bool { return k.Path == added.Path })
	if _, err := os.Lstat(added.Path); err == nil && len(older) == len(all) {
		return "", fmt.Errorf("%s is there already, and this machine has not made it", added.Path)
	}
	present, absent, err := split(older)
	if err != nil {
		return "", err
	}
	parts, _ := filepath.Glob(filepath.Join(string(f), "."+c.Cluster+"_*_"+c.Node+suffix+".*")) // of killed runs, see durable.Write
	for _, part := range parts {
		if err := os.Remove(part); err != nil {
			return "", err
		}
	}
	// It is listed first, so that a power cut leaves no backup that nobody removes.
	if err := f.writeList(append(older, added)); err != nil {
		return "", err
	}
	if err := durable.Write(added.Path, func(file *os.File) error { return write(sparing{file}) }); err != nil {
		return "", cmp.Or(err, f.writeList(all))
	}
	gone := absent[:max(0, len(absent)-maxAbsent)]
	counted := replaceable(present, added.History)
	for _, k := range counted[:max(0, len(counted)-max(0, keep-1))] {
		if failed := os.Remove(k.Path); failed != nil {
			err = cmp.Or(err, failed)
		} else {
			gone = append(gone, k)
		}
	}
	left := slices.DeleteFunc(older, func(k Kept) bool { return slices.Contains(gone, k) })
	return added.Path, errors.Join(err, f.writeList(append(left, added)))
}

// replaceable returns the backups whose place a new one of this history may take. After a restore, the last backup from
// before it has data that the cluster has lost.
func replaceable(present []Kept, history string) []Kept {
	last := map[string]Kept{}
	for _, k := range present {
		last[k.History] = k
	}
	return slices.DeleteFunc(slices.Clone(present), func(k Kept) bool {
		return k.History != "" && k.History != history && k == last[k.History]
	})
}

// sparing is a file that leaves Reserve free.
type sparing struct{ file *os.File }

func (s sparing) Write(p []byte) (int, error) {
	var disk syscall.Statfs_t
	if err := syscall.Fstatfs(int(s.file.Fd()), &disk); err != nil {
		return 0, err
	}
	if disk.Bavail*uint64(disk.Bsize) < Reserve {
		return 0, fmt.Errorf("%w: a backup leaves %d MiB free for etcd; make room, or keep fewer backups", syscall.ENOSPC, Reserve>>20)
	}
	return s.file.Write(p)
}

// Notes are what a control plane remembers of its last run.
type Notes struct {
	// Copied is the path of the last backup that the command has copied.
	Copied string `json:"copied,omitempty"`
	// Failure says why the last run failed.
	Failure string `json:"failure,omitempty"`
}

// Notes returns what Note wrote last.
func (f Folder) Notes() (Notes, error) {
	var n Notes
	err := durable.ReadJSON(string(f)+".json", &n)
	return n, err
}

// Note replaces the notes.
func (f Folder) Note(n Notes) error { return durable.WriteJSON(string(f)+".json", n) }
