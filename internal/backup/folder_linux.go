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

	"muster/internal/durable"
)

// Folder is where a control plane keeps its backups. What it notes about them is next to the folder, so that people can
// copy all of it.
type Folder string

// Kept is one backup in a Folder.
type Kept struct {
	Path string
	Time time.Time
}

// List returns the backups, the oldest first. Files with other names are people's own.
func (f Folder) List() ([]Kept, error) {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var all []Kept
	for _, e := range entries {
		parts := strings.Split(e.Name(), "_")
		if len(parts) != 3 || !strings.HasSuffix(e.Name(), suffix) || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		if made, err := time.Parse(stamp, parts[1]); err == nil {
			all = append(all, Kept{filepath.Join(string(f), e.Name()), made})
		}
	}
	slices.SortFunc(all, func(a, b Kept) int { return a.Time.Compare(b.Time) })
	return all, err
}

// Lock keeps other programs from adding backups until unlock is called.
func (f Folder) Lock() (unlock func(), err error) {
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return nil, err
	}
	folder, err := os.Open(string(f))
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = folder.Close() } // nothing was written
	if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		unlock()
		return nil, fmt.Errorf("another backup is being made in %s: %w", f, err)
	}
	return unlock, nil
}

// Reserve is the room in bytes that a backup leaves on the disk. etcd is mostly on the same one, and ends if it cannot
// add a file of 64 MB to its log.
const Reserve = 256 << 20

// Add adds a backup, and then removes the oldest ones until keep are left. If it fails, the folder is as it was. The
// caller has the Lock.
func (f Folder) Add(name string, keep int, write func(io.Writer) error) (string, error) {
	older, err := f.List()
	if err != nil {
		return "", err
	}
	parts, _ := filepath.Glob(filepath.Join(string(f), ".*"+suffix+".*")) // of killed runs, see durable.Write
	for _, part := range parts {
		if err := os.Remove(part); err != nil {
			return "", err
		}
	}
	path := filepath.Join(string(f), name)
	if err := durable.Write(path, func(file *os.File) error { return write(sparing{file}) }); err != nil {
		return "", err
	}
	// The new one stays also if the clock went back.
	older = slices.DeleteFunc(older, func(k Kept) bool { return k.Path == path })
	for _, k := range older[:max(0, len(older)-max(0, keep-1))] {
		err = cmp.Or(err, os.Remove(k.Path))
	}
	return path, err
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
