//go:build unix

package durable

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// ErrLocked is Lock's error if another process has the lock.
var ErrLocked error = unix.EWOULDBLOCK

// Lock locks a file or folder until the result is closed, or the process ends. It does not wait. Over NFS the lock of a
// folder counts on this machine only.
func Lock(path string) (*os.File, error) { return openLocked(path, os.O_RDONLY) }

// openExclusive opens a file for Edit, or returns ErrLocked.
func openExclusive(path string) (*os.File, error) { return openLocked(path, os.O_RDWR) }

func openLocked(path string, flag int) (*os.File, error) {
	f, err := os.OpenFile(path, flag, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		f.Close()
		return nil, err
	}
	locked, errStat := f.Stat()
	if named, err := os.Stat(path); err != nil || errStat != nil || !os.SameFile(locked, named) {
		f.Close()
		return nil, fs.ErrNotExist // it was removed since it was opened
	}
	return f, nil
}
