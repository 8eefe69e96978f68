package durable

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// create makes a file with mode 0600, and returns the function that gives it its path.
func create(path string) (*os.File, func() error, error) {
	fd, err := unix.Open(filepath.Dir(path), unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return createNamed(path) // the file system cannot do it, or this fails too and says why
	}
	file, link := os.NewFile(uintptr(fd), filepath.Dir(path)), fmt.Sprintf("/proc/self/fd/%d", fd)
	if _, err := os.Stat(link); err != nil {
		_ = file.Close() // it is empty
		return createNamed(path)
	}
	return file, func() error {
		if err := unix.Linkat(unix.AT_FDCWD, link, unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
			return &os.PathError{Op: "link", Path: path, Err: err}
		}
		return nil
	}, nil
}
