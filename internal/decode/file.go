package decode

import (
	"fmt"
	"io"
	"io/fs"
	"os"
)

// Size limits for input files, in bytes. They are documented in docs/start/support.md.
const (
	// MaxSize applies to specs, profiles, and any input from a pipe or device. A spec with a thousand nodes needs less
	// than a tenth of this size.
	MaxSize = 16 << 20
	// MaxSourceSize applies to files that a spec refers to. A boot config that embeds a larger file could not be read
	// back.
	MaxSourceSize = 64 << 20
)

// ReadFunc returns the contents of a file, or a TooLargeError if the file has more than limit bytes.
type ReadFunc func(path string, limit int64) ([]byte, error)

// TooLargeError is the error for a file of more than Limit bytes. Size is 0 for a pipe or device, whose size is
// unknown.
type TooLargeError struct{ Size, Limit int64 }

func (e TooLargeError) Error() string {
	if e.Size == 0 {
		return fmt.Sprintf("more than %d MiB come out of it, which is the limit for a pipe or a device", e.Limit>>20)
	}
	return fmt.Sprintf("the file has %d bytes, and the limit is %d MiB", e.Size, e.Limit>>20)
}

// ReadFile reads a file of at most limit bytes from disk. It is a ReadFunc.
func ReadFile(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadOpenFile(file, limit)
}

// ReadOpenFile reads at most limit bytes from an open file. A regular file that is too large is rejected without being
// read.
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
	limit = min(limit, max(size, MaxSize)) // Files in /proc report a size of 0, but may be endless.
	data, err := io.ReadAll(io.LimitReader(file, limit+1))
	if int64(len(data)) > limit {
		return nil, TooLargeError{Limit: limit}
	}
	return data, err
}
