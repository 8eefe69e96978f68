package durable

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// createTemp makes a file with mode 0600, and returns the function that links it to a path in the folder of hidden.
func createTemp(hidden string) (*os.File, func(path string) error, error) {
	fd, err := unix.Open(filepath.Dir(hidden), unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return createNamedTemp(hidden) // the file system cannot do it, or this fails too and says why
	}
	file, link := os.NewFile(uintptr(fd), filepath.Dir(hidden)), fmt.Sprintf("/proc/self/fd/%d", fd)
	if _, err := os.Stat(link); err != nil {
		_ = file.Close() // it is empty
		return createNamedTemp(hidden)
	}
	return file, func(path string) error {
		if err := unix.Linkat(unix.AT_FDCWD, link, unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
			return &os.LinkError{Op: "link", Old: "a file without a name", New: path, Err: err}
		}
		return nil
	}, nil
}
