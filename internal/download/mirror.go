package download

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"muster/internal/base/urltext"
)

// MirrorLockName is the file that marks a cache as the directory of gen mirror.
const MirrorLockName = "mirror.lock"

// RefuseMirror returns an error if the cache is a mirror, whose files no disk refers to and machines still need.
func (c *Cache) RefuseMirror() error {
	if _, err := os.Stat(filepath.Join(c.Dir, MirrorLockName)); err != nil {
		return nil
	}
	return fmt.Errorf("%s is the directory of gen mirror, and machines need its files: unset %s", c.Dir, CacheDirEnvVar)
}

// Path returns the path that the file with a digest has in the cache.
func (c *Cache) Path(digest string) string { return filepath.Join(c.Dir, "files", digest) }

// Delete removes the cached file with a digest, and its notes.
func (c *Cache) Delete(digest string) error {
	return errors.Join(os.RemoveAll(c.Path(digest)), os.RemoveAll(metadataDir(c.Path(digest))))
}

// Verify reads the cached file with a digest, and returns an error if it is missing or has other contents.
func (c *Cache) Verify(ctx context.Context, digest string) error {
	file, _, err := openRegularFile(c.Path(digest))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	got, err := c.computeDigest(ctx, file, digest, newHashForDigest(digest))
	if err == nil && got != digest {
		return ErrDigestMismatch
	}
	return err
}

// FetchCurrent downloads a file whose digest is not known in advance, and returns its SHA-256 digest. The download is
// not resumed, because the file may change between two attempts.
func (c *Cache) FetchCurrent(ctx context.Context, r Request) (digest string, err error) {
	temporary, err := c.ensureCached(ctx, "current-"+sha256Hex(r.URL), URLBaseName(r.URL), func(part *os.File) error {
		body, _, size, err := c.openURL(ctx, r)
		if err != nil {
			return truncateOnError(part, err)
		}
		defer func() { _ = body.Close() }()
		if err := writeSparse(part, 0, c.newProgressReader(ctx, body, URLBaseName(r.URL), 0, size)); err != nil {
			return truncateOnError(part, err)
		}
		digest, err = c.computeDigest(ctx, part, URLBaseName(r.URL), sha256.New())
		return err
	})
	if err != nil {
		return "", fmt.Errorf("cannot fetch %s: %w", urltext.Hide(r.URL), err)
	}
	if err := os.RemoveAll(metadataDir(temporary)); err != nil {
		return "", err
	}
	if digest == "" { // a killed run has left this file, which may be outdated
		if err := os.Remove(temporary); err != nil {
			return "", err
		}
		return c.FetchCurrent(ctx, r)
	}
	return digest, commitPartialFile(temporary, c.Path(digest), URLBaseName(r.URL))
}

// IsAbsent reports whether a server has answered that it does not have a file. S3 answers 403 for a missing file.
func IsAbsent(err error) bool { return errors.Is(err, ErrNotFound) || errors.Is(err, errForbidden) }

// Put stores data in the cache, and returns its SHA-256 digest.
func (c *Cache) Put(ctx context.Context, name string, data []byte) (digest string, err error) {
	digest = sha256Hex(string(data))
	_, err = c.ensureCached(ctx, digest, name, func(part *os.File) error { return writeSparse(part, 0, bytes.NewReader(data)) })
	return digest, err
}
