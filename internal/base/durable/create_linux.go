package durable

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// createTemp creates an unnamed file with mode 0600 in the directory of hidden. It also returns a function that links
// the file to its final path in that directory.
func createTemp(hidden string) (*os.File, func(path string) error, error) {
	fd, err := unix.Open(filepath.Dir(hidden), unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return createNamedTemp(hidden) // O_TMPFILE is unsupported, or the fallback fails too and reports the cause
	}
	file, link := os.NewFile(uintptr(fd), filepath.Dir(hidden)), fmt.Sprintf("/proc/self/fd/%d", fd)
	if _, err := os.Stat(link); err != nil {
		_ = file.Close() // nothing has been written yet
		return createNamedTemp(hidden)
	}
	return file, func(path string) error {
		if err := unix.Linkat(unix.AT_FDCWD, link, unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
			return &os.LinkError{Op: "link", Old: "a file without a name", New: path, Err: err}
		}
		return nil
	}, nil
}
