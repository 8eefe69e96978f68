// Package download fetches files, and keeps those that a digest has checked. A kept file is named by its digest, and is
// never changed, because disks of virtual machines rest on it. It must not know what the files are for.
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

// CacheDirEnvVar names another folder than the usual one.
const CacheDirEnvVar = "MUSTER_CACHE"

// Limits, in bytes. The largest index is Debian's list of packages.
const (
	maxIndexSize = 64 << 20
	maxFileSize  = 256 << 30
)

// maxRetries is how often one call takes up a download that broke off, and gets no further.
const maxRetries = 10

// retryBackoffStep is what each of these tries waits longer than the one before. Tests shorten it.
var retryBackoffStep = 2 * time.Second

// Cache is a folder of downloads. Several goroutines and processes may use it at once.
type Cache struct {
	Dir string
	// OfflineDir is a folder that takes the place of the network, if it is set. It has each file as HOST/PATH of its URL, or
	// by its last name.
	OfflineDir string
	// Client is DefaultClient if it is not set.
	Client Client
	// Progress is told bytes; all is 0 if it is not known. It may be nil, and so may Notice.
	Progress func(name string, done, all int64)
	Notice   func(text string)

	mu   sync.Mutex
	lock *flock.Flock
}

// DefaultCacheDir returns the folder of the user's downloads.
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

// FetchIndex returns a small file that changes, such as a list of checksums. If its server does not answer, Index says so
// and returns the last copy.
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

// FetchByDigest returns the path of the file with a SHA-256 or SHA-512 digest, and fetches it if it is not there. What has come
// stays for the next call, unless the digest is wrong.
func (c *Cache) FetchByDigest(ctx context.Context, address, digest string) (string, error) {
	digest = strings.ToLower(digest)
	if newHashForDigest(digest) == nil {
		return "", fmt.Errorf("the digest of %s is neither SHA-256 nor SHA-512", urltext.Hide(address))
	}
	path, err := c.ensureCached(ctx, digest, c.originForURL(address), func(part *os.File) error {
		for try := 1; ; try++ {
			resumed, err := c.downloadWithRetries(ctx, part, address)
			if err != nil {
				return err
			}
			if err = c.verifyDigest(ctx, part, URLBaseName(address), digest); !errors.Is(err, errDigestMismatch) {
				return err
			}
			// What came before the break may be of an earlier file with this URL, or may have been lost in a power cut.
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
	return path, nil
}

// originForURL returns Entry.Origin for a URL. A file from a folder cannot be fetched again once that has gone.
func (c *Cache) originForURL(address string) string {
	if c.OfflineDir == "" {
		return URLBaseName(address)
	}
	path, _ := filepath.Abs(filepath.Join(c.OfflineDir, URLBaseName(address))) // an empty origin keeps the file too
	return path
}

// downloadWithRetries is fetch, which outlasts an outage once the download has begun. Without any network it fails at once.
func (c *Cache) downloadWithRetries(ctx context.Context, part *os.File, address string) (resumed bool, err error) {
	resumed, err = c.resumeDownload(ctx, part, address)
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
			c.noticef("%s: %v; trying again in %s", URLBaseName(address), err, pause)
		}
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-time.After(pause):
		}
		resumed, err = c.resumeDownload(ctx, part, address)
	}
	return resumed, err
}

// resumeDownload adds what a part lacks, and reports whether it kept bytes that were there.
func (c *Cache) resumeDownload(ctx context.Context, part *os.File, address string) (resumed bool, err error) {
	info, err := part.Stat()
	if err != nil {
		return false, err
	}
	body, from, size, err := c.openURL(ctx, Request{URL: address, Offset: info.Size(), HasDigest: true})
	if err != nil {
		return false, err
	}
	defer func() { _ = body.Close() }()
	return from > 0, writeSparse(part, from, c.newProgressReader(ctx, body, URLBaseName(address), from, size))
}

// openURL returns a file from the network or from the folder in its place, with the place of its first byte and its size.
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

var errDigestMismatch = errors.New("its digest is wrong")

func (c *Cache) verifyDigest(ctx context.Context, file *os.File, name, digest string) error {
	sum := newHashForDigest(digest)
	got, err := c.computeDigest(ctx, file, name, sum)
	if err == nil && got != digest {
		err = fmt.Errorf("%w: it is %s, and should be %s; a mirror may lag behind a new release, so try again later",
			errDigestMismatch, got, digest)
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

// newHashForDigest returns nil if the text is no digest.
func newHashForDigest(digest string) hash.Hash {
	switch sum, err := hex.DecodeString(digest); {
	case err == nil && len(sum) == sha256.Size:
		return sha256.New()
	case err == nil && len(sum) == sha512.Size:
		return sha512.New()
	}
	return nil
}

// ensureCached returns the path of a kept file. If it is missing, fill completes its part, which an earlier call may have begun.
// One caller at a time does that, and the file gets its name when it is whole and on the disk.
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
	_ = os.Chmod(partial, 0o600) // a run may have been killed just before the rename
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
		_ = os.Remove(partial) // it only takes no room
	}
	return "", err
}

// commitPartialFile gives a whole part its name.
func commitPartialFile(partial, path, origin string) error {
	if !strings.HasSuffix(path, unpackedSuffix) {
		if err := durable.Replace(filepath.Join(metadataDir(path), originFileName), []byte(origin)); err != nil {
			return err
		}
	}
	return durable.Rename(partial, path)
}

// fillAndSync fills a part, and leaves it read-only on the disk.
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
