package download

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/ulikunitz/xz"
)

// ImportFile copies a local file into the cache, and returns the path of the copy. Later changes to the original do
// not affect the copy.
func (c *Cache) ImportFile(ctx context.Context, name string) (string, error) {
	file, size, err := openRegularFile(name)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	short := filepath.Base(name)
	digest, err := c.computeDigest(ctx, file, short, sha256.New())
	if err != nil {
		return "", err
	}
	origin, err := filepath.Abs(name)
	if err != nil {
		return "", err
	}
	return c.ensureCached(ctx, digest, origin, func(part *os.File) error {
		if err := writeSparse(part, 0, c.newProgressReader(ctx, file, "copying "+short, 0, size)); err != nil {
			return truncateOnError(part, err)
		}
		err := c.verifyDigest(ctx, part, short, digest)
		if errors.Is(err, ErrDigestMismatch) {
			err = fmt.Errorf("%s has changed while it was read: stop what writes to it", name)
		}
		return truncateOnError(part, err)
	})
}

// decompressors lists the supported compression formats with their magic bytes.
var decompressors = []struct {
	magic string
	open  func(io.Reader) (io.Reader, error)
}{
	{"\xfd7zXZ\x00", func(r io.Reader) (io.Reader, error) { return xz.NewReader(r) }},
	{"\x1f\x8b\x08", func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) }},
	{"BZh", func(r io.Reader) (io.Reader, error) { return bzip2.NewReader(r), nil }},
}

// Decompress decompresses a cached xz, gzip or bzip2 file into the cache, and returns the path of the result. For any
// other file it returns path unchanged.
func (c *Cache) Decompress(ctx context.Context, path string) (string, error) {
	file, size, err := openRegularFile(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, 8)
	if _, err := file.ReadAt(head, 0); err != nil && err != io.EOF {
		return "", err
	}
	for _, packer := range decompressors {
		if !bytes.HasPrefix(head, []byte(packer.magic)) {
			continue
		}
		return c.ensureCached(ctx, filepath.Base(path)+unpackedSuffix, "an unpacked file", func(part *os.File) error {
			unpacked, err := packer.open(bufio.NewReaderSize(c.newProgressReader(ctx, file, "unpacking", 0, size), 1<<20))
			if err != nil {
				return truncateOnError(part, fmt.Errorf("cannot unpack it: %w", err))
			}
			if err := writeSparse(part, 0, unpacked); err != nil {
				return truncateOnError(part, fmt.Errorf("cannot unpack it: %w", err))
			}
			return nil
		})
	}
	return path, nil
}

// truncateOnError empties a partial file if err is not nil. It is for files that a later run cannot resume.
func truncateOnError(part *os.File, err error) error {
	if err != nil {
		return errors.Join(err, part.Truncate(0))
	}
	return nil
}

// openRegularFile opens a regular file and returns its size. It checks the file type first, because opening a pipe
// would block.
func openRegularFile(name string) (*os.File, int64, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, 0, err
	}
	if !info.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a regular file", name)
	}
	file, err := os.Open(name)
	return file, info.Size(), err
}

// writeSparse replaces a file's contents from an offset onwards. Blocks of zeros become holes, because a raw image is
// mostly empty. After a read error, the file ends at the last byte that was received.
func writeSparse(file *os.File, at int64, from io.Reader) error {
	if err := file.Truncate(at); err != nil {
		return err
	}
	block, zeros := make([]byte, 64<<10), make([]byte, 64<<10)
	for at <= maxFileSize {
		n, err := from.Read(block)
		if !bytes.Equal(block[:n], zeros[:n]) {
			if _, err := file.WriteAt(block[:n], at); err != nil {
				return fmt.Errorf("%w; free up disk space, or specify another directory with %s", err, CacheDirEnvVar)
			}
		}
		at += int64(n)
		if err == io.EOF {
			return file.Truncate(at)
		}
		if err != nil {
			return errors.Join(err, file.Truncate(at))
		}
	}
	return truncateOnError(file, fmt.Errorf("it is larger than %d GiB", maxFileSize>>30))
}

// newProgressReader wraps a reader so that it calls Cache.Progress, and fails when ctx is canceled.
func (c *Cache) newProgressReader(ctx context.Context, from io.Reader, name string, done, all int64) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		n, err := from.Read(p)
		done += int64(n)
		if c.Progress != nil {
			c.Progress(name, done, all)
		}
		return n, err
	})
}

type readerFunc func([]byte) (int, error)

func (r readerFunc) Read(p []byte) (int, error) { return r(p) }
