package decode

import (
	"fmt"
	"io"
	"io/fs"
	"os"
)

// The largest files that are read, in bytes. docs/support.md states them.
const (
	// MaxSize is for a spec, a profile, and whatever comes from a pipe or a device. A thousand nodes need less than a
	// tenth of it.
	MaxSize = 16 << 20
	// MaxSourceSize is for a file that a spec names. A boot config with a larger one could not be read back.
	MaxSourceSize = 64 << 20
)

// ReadFunc returns the contents of a file. It returns a TooLargeError for more than limit bytes.
type ReadFunc func(path string, limit int64) ([]byte, error)

// TooLargeError is the error for a file of more than Limit bytes. Size is 0 for a pipe or a device, whose end is unknown.
type TooLargeError struct{ Size, Limit int64 }

func (e TooLargeError) Error() string {
	if e.Size == 0 {
		return fmt.Sprintf("more than %d MiB come out of it, which is the limit for a pipe or a device", e.Limit>>20)
	}
	return fmt.Sprintf("the file has %d bytes, and the limit is %d MiB", e.Size, e.Limit>>20)
}

// ReadFile is the ReadFunc of the disk.
func ReadFile(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadOpenFile(file, limit)
}

// ReadOpenFile reads an open file. It reads nothing of a regular file that is too large.
func ReadOpenFile(file fs.File, limit int64) ([]byte, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	var size int64
	if info.Mode().IsRegular() {
		size = info.Size()
	}
	if size > limit {
		return nil, TooLargeError{size, limit}
	}
	limit = min(limit, max(size, MaxSize)) // a file of /proc calls itself empty, and may be endless
	data, err := io.ReadAll(io.LimitReader(file, limit+1))
	if int64(len(data)) > limit {
		return nil, TooLargeError{Limit: limit}
	}
	return data, err
}
