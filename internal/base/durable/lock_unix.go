//go:build unix

package durable

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// ErrLocked is returned by Lock if another process holds the lock.
var ErrLocked error = unix.EWOULDBLOCK

// Lock locks a file or directory until the returned file is closed, or the process exits. It does not block. On NFS,
// the lock of a directory applies only to the local machine.
func Lock(path string) (*os.File, error) { return openLocked(path, os.O_RDONLY) }

// openExclusive opens and locks a file for Edit, or returns ErrLocked.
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
		return nil, fs.ErrNotExist // the file was removed or replaced after it was opened
	}
	return f, nil
}
