// Package download fetches files over HTTP, verifies their digests, and caches them. A cached file is named by its
// digest and is never modified, because it may be the backing file of a VM's disk. The package must not know what the
// files are for. Start reading at Cache.FetchByDigest.
package download

import (
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"muster/internal/base/durable"
	"muster/internal/base/urltext"
)

// CacheDirEnvVar is the environment variable that overrides the default cache directory.
const CacheDirEnvVar = "MUSTER_CACHE"

// Size limits of downloads, in bytes. The largest index is Debian's package list.
const (
	maxIndexSize = 64 << 20
	maxFileSize  = 256 << 30
)

// maxRetries is how often one call retries an interrupted download that makes no progress.
const maxRetries = 10

// retryBackoffStep is added to the delay before each further retry. Tests shorten it.
var retryBackoffStep = 2 * time.Second

// Cache is a directory of downloaded files. It is safe for concurrent use by several goroutines and processes.
type Cache struct {
	Dir string
	// OfflineDir, if set, is a directory from which files are read instead of from the network. Each file is stored
	// under the HOST/PATH of its URL, or under its base name.
	OfflineDir string
	// Client makes the HTTP requests. The zero value means DefaultClient.
	Client Client
	// Progress receives the bytes read so far and the total size, which is 0 if unknown. Progress and Notice may be
	// nil.
	Progress func(name string, done, all int64)
	Notice   func(text string)
	// OnFetched, if set, receives each file that is requested by its digest, even if it was already cached.
	OnFetched func(name, digest string)

	mu   sync.Mutex
	lock *flock.Flock
}

// DefaultCacheDir returns the current user's download cache directory.
func DefaultCacheDir() (string, error) {
	if dir := os.Getenv(CacheDirEnvVar); dir != "" {
		return filepath.Abs(dir)
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("there is no directory for downloads: %w; specify one with %s", err, CacheDirEnvVar)
	}
	return filepath.Join(dir, "muster"), nil
}

// FetchIndex downloads a small file whose contents change over time, such as a checksum list. If the server is
// unreachable, FetchIndex reports a notice and returns the last cached copy.
func (c *Cache) FetchIndex(ctx context.Context, address string) ([]byte, error) {
	kept := c.indexPath(address)
	data, err := c.downloadIndex(ctx, address)
	if err == nil {
		return data, durable.Replace(kept, data)
	}
	unreachable := errors.Is(err, errNoAnswer) || errors.As(err, new(interruptedError)) || errors.Is(err, fs.ErrNotExist)
	if info, errKept := os.Stat(kept); errKept == nil && unreachable && ctx.Err() == nil {
		c.noticef("%s: %v; taking its copy of %s", urltext.Hide(address), err, info.ModTime().Format(time.DateOnly))
		return os.ReadFile(kept)
	}
	return nil, fmt.Errorf("cannot fetch %s: %w", urltext.Hide(address), err)
}

func (c *Cache) indexPath(address string) string {
	return filepath.Join(c.Dir, "indexes", sha256Hex(address))
}

func sha256Hex(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func (c *Cache) downloadIndex(ctx context.Context, address string) ([]byte, error) {
	body, _, _, err := c.openURL(ctx, Request{URL: address})
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	data, err := io.ReadAll(io.LimitReader(body, maxIndexSize+1))
	if len(data) > maxIndexSize {
		return nil, fmt.Errorf("it is larger than %d MiB, and so no index", maxIndexSize>>20)
	}
	return data, err
}

// FetchByDigest returns the path of the cached file with the given SHA-256 or SHA-512 digest, and downloads the file
// if it is missing. A partial download is kept for the next call, unless the digest is wrong.
func (c *Cache) FetchByDigest(ctx context.Context, address, digest string) (string, error) {
	return c.FetchRequest(ctx, Request{URL: address}, digest)
}

// FetchRequest is like FetchByDigest, for a request with headers.
func (c *Cache) FetchRequest(ctx context.Context, r Request, digest string) (string, error) {
	address := r.URL
	digest = strings.ToLower(digest)
	if newHashForDigest(digest) == nil {
		return "", fmt.Errorf("the digest of %s is neither SHA-256 nor SHA-512", urltext.Hide(address))
	}
	path, err := c.ensureCached(ctx, digest, c.originForURL(address), func(part *os.File) error {
		for try := 1; ; try++ {
			resumed, err := c.downloadWithRetries(ctx, part, r)
			if err != nil {
				return err
			}
			if err = c.verifyDigest(ctx, part, URLBaseName(address), digest); !errors.Is(err, ErrDigestMismatch) {
				return err
			}
			// The resumed part may belong to an older file at this URL, or may have been corrupted by a power cut, so
			// start over.
			if errEmpty := part.Truncate(0); errEmpty != nil || !resumed || try >= maxRetries {
				return errors.Join(err, errEmpty)
			}
		}
	})
	if errors.As(err, new(interruptedError)) {
		err = fmt.Errorf("%w; the next run resumes the download", err)
	}
	if err != nil {
		return "", fmt.Errorf("cannot fetch %s: %w", urltext.Hide(address), err)
	}
	if c.OnFetched != nil {
		c.OnFetched(URLBaseName(address), digest)
	}
	return path, nil
}

// originForURL returns the CacheEntry.Origin of a download. With OfflineDir the origin is a local path, because the
// file cannot be fetched again once that directory is gone.
func (c *Cache) originForURL(address string) string {
	if c.OfflineDir == "" {
		return URLBaseName(address)
	}
	// If Abs fails, the origin is empty, which also protects the file from pruning.
	path, _ := filepath.Abs(filepath.Join(c.OfflineDir, URLBaseName(address)))
	return path
}

// downloadWithRetries calls resumeDownload, and retries through an outage once the download has started. If the first
// attempt cannot reach the server, it fails immediately.
func (c *Cache) downloadWithRetries(ctx context.Context, part *os.File, r Request) (resumed bool, err error) {
	resumed, err = c.resumeDownload(ctx, part, r)
	if !errors.As(err, new(interruptedError)) {
		return resumed, err
	}
	var most int64
	for try := 0; errors.As(err, new(interruptedError)) || errors.Is(err, errNoAnswer); try++ {
		if info, err := part.Stat(); err == nil && info.Size() >= most+1<<20 {
			most = info.Size()
			try = 0
		}
		if try == maxRetries || ctx.Err() != nil {
			return false, interruptedError{err}
		}
		pause := time.Duration(try) * retryBackoffStep
		if pause > 0 {
			c.noticef("%s: %v; trying again in %s", URLBaseName(r.URL), err, pause)
		}
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-time.After(pause):
		}
		resumed, err = c.resumeDownload(ctx, part, r)
	}
	return resumed, err
}

// resumeDownload appends the missing bytes to a partial file, and reports whether the existing bytes were kept.
func (c *Cache) resumeDownload(ctx context.Context, part *os.File, r Request) (resumed bool, err error) {
	info, err := part.Stat()
	if err != nil {
		return false, err
	}
	r.Offset = info.Size()
	r.HasDigest = true
	body, from, size, err := c.openURL(ctx, r)
	if err != nil {
		return false, err
	}
	defer func() { _ = body.Close() }()
	return from > 0, writeSparse(part, from, c.newProgressReader(ctx, body, URLBaseName(r.URL), from, size))
}

// openURL opens a file on the network or in OfflineDir. It returns the body, the offset at which the body starts, and
// the size of the whole file.
func (c *Cache) openURL(ctx context.Context, r Request) (body io.ReadCloser, from, size int64, err error) {
	if c.OfflineDir == "" {
		client := c.Client
		if client == (Client{}) {
			client = DefaultClient
		}
		b, err := client.Open(ctx, r)
		if err != nil {
			return nil, 0, 0, err
		}
		return b, b.Offset, b.Size, nil
	}
	u, err := url.Parse(r.URL)
	if err != nil {
		return nil, 0, 0, errors.New("this is not a URL")
	}
	long := filepath.Join(c.OfflineDir, filepath.Clean("/"+u.Hostname()+u.Path))
	file, size, err := openRegularFile(long)
	if errors.Is(err, fs.ErrNotExist) {
		file, size, err = openRegularFile(filepath.Join(c.OfflineDir, URLBaseName(r.URL)))
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: put it at %s, or at %s", fs.ErrNotExist, filepath.Join(c.OfflineDir, URLBaseName(r.URL)), long)
	}
	return file, 0, size, err
}

// ErrDigestMismatch matches the error for a file with other contents than expected.
var ErrDigestMismatch = errors.New("its digest is wrong")

func (c *Cache) verifyDigest(ctx context.Context, file *os.File, name, digest string) error {
	sum := newHashForDigest(digest)
	got, err := c.computeDigest(ctx, file, name, sum)
	if err == nil && got != digest {
		err = fmt.Errorf("%w: it is %s, and should be %s; a mirror may lag behind a new release, so try again later",
			ErrDigestMismatch, got, digest)
	}
	return err
}

func (c *Cache) computeDigest(ctx context.Context, file *os.File, name string, sum hash.Hash) (string, error) {
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	_, err = io.Copy(sum, c.newProgressReader(ctx, io.NewSectionReader(file, 0, info.Size()), "checking "+name, 0, info.Size()))
	return hex.EncodeToString(sum.Sum(nil)), err
}

// newHashForDigest returns a SHA-256 or SHA-512 hash, depending on the length of a hex digest, or nil if the digest is
// invalid.
func newHashForDigest(digest string) hash.Hash {
	switch sum, err := hex.DecodeString(digest); {
	case err == nil && len(sum) == sha256.Size:
		return sha256.New()
	case err == nil && len(sum) == sha512.Size:
		return sha512.New()
	}
	return nil
}

// ensureCached returns the path of the cached file with the given key. If the file is missing, it calls fill to
// complete the partial file, which an earlier call may have started. A lock admits one caller at a time. The file gets
// its final name only when it is complete and synced to disk.
func (c *Cache) ensureCached(ctx context.Context, key, name string, fill func(part *os.File) error) (string, error) {
	if err := c.acquireSharedLock(ctx); err != nil {
		return "", err
	}
	path, partial := filepath.Join(c.Dir, "files", key), filepath.Join(c.Dir, "partial", key)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, err
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.MkdirAll(filepath.Dir(partial), 0o700)); err != nil {
		return "", fmt.Errorf("%w; specify another download directory with %s", err, CacheDirEnvVar)
	}
	lock := flock.New(partial + ".lock")
	defer func() { _ = lock.Close() }()
	locked, err := lock.TryLock()
	if err == nil && !locked {
		c.noticef("waiting for another run, which is getting %s", name)
		_, err = lock.TryLockContext(ctx, 100*time.Millisecond)
	}
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, err
	}
	_ = os.Chmod(partial, 0o600) // the file is read-only if a run was killed just before the rename
	part, err := os.OpenFile(partial, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", err
	}
	err = fillAndSync(part, fill)
	err = errors.Join(err, part.Close())
	if err == nil {
		return path, commitPartialFile(partial, path, name)
	}
	if info, errStat := os.Stat(partial); errStat == nil && info.Size() == 0 {
		_ = os.Remove(partial) // an empty file that stays behind uses no space
	}
	return "", err
}

// commitPartialFile records the origin of a completed download, and renames the file to its final path.
func commitPartialFile(partial, path, origin string) error {
	if !strings.HasSuffix(path, unpackedSuffix) {
		if err := durable.Replace(filepath.Join(metadataDir(path), originFileName), []byte(origin)); err != nil {
			return err
		}
	}
	return durable.Rename(partial, path)
}

// fillAndSync calls fill on a partial file, then makes the file read-only and syncs it to disk.
func fillAndSync(part *os.File, fill func(part *os.File) error) error {
	if err := fill(part); err != nil {
		return err
	}
	return errors.Join(part.Chmod(0o400), part.Sync())
}

func (c *Cache) noticef(format string, args ...any) {
	if c.Notice != nil {
		c.Notice(fmt.Sprintf(format, args...))
	}
}
