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

// FolderVariable names another folder than the usual one.
const FolderVariable = "MUSTER_CACHE"

// Limits, in bytes. The largest index is Debian's list of packages.
const (
	maxIndex = 64 << 20
	maxFile  = 256 << 30
)

// tries is how often one call takes up a download that broke off, and gets no further.
const tries = 10

// pauseStep is what each of these tries waits longer than the one before. Tests shorten it.
var pauseStep = 2 * time.Second

// Cache is a folder of downloads. Several goroutines and processes may use it at once.
type Cache struct {
	Folder string
	// From is a folder that takes the place of the network, if it is set. It has each file as HOST/PATH of its URL, or
	// by its last name.
	From string
	// Client is UsualClient if it is not set.
	Client Client
	// Progress is told bytes; all is 0 if it is not known. It may be nil, and so may Notice.
	Progress func(name string, done, all int64)
	Notice   func(text string)

	mu   sync.Mutex
	lock *flock.Flock
}

// UsualFolder returns the folder of the user's downloads.
func UsualFolder() (string, error) {
	if folder := os.Getenv(FolderVariable); folder != "" {
		return filepath.Abs(folder)
	}
	folder, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("there is no directory for downloads: %w; specify one with %s", err, FolderVariable)
	}
	return filepath.Join(folder, "muster"), nil
}

// Index returns a small file that changes, such as a list of checksums. If its server does not answer, Index says so
// and returns the last copy.
func (c *Cache) Index(ctx context.Context, address string) ([]byte, error) {
	kept := c.indexPath(address)
	data, err := c.index(ctx, address)
	if err == nil {
		return data, durable.Replace(kept, data)
	}
	unreachable := errors.Is(err, errNoAnswer) || errors.As(err, new(broken)) || errors.Is(err, fs.ErrNotExist)
	if info, errKept := os.Stat(kept); errKept == nil && unreachable && ctx.Err() == nil {
		c.notice("%s: %v; taking its copy of %s", urltext.Hide(address), err, info.ModTime().Format(time.DateOnly))
		return os.ReadFile(kept)
	}
	return nil, fmt.Errorf("cannot fetch %s: %w", urltext.Hide(address), err)
}

func (c *Cache) indexPath(address string) string {
	return filepath.Join(c.Folder, "indexes", keyOf(address))
}

func keyOf(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func (c *Cache) index(ctx context.Context, address string) ([]byte, error) {
	body, _, _, err := c.open(ctx, Request{URL: address})
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	data, err := io.ReadAll(io.LimitReader(body, maxIndex+1))
	if len(data) > maxIndex {
		return nil, fmt.Errorf("it is larger than %d MiB, and so no index", maxIndex>>20)
	}
	return data, err
}

// File returns the path of the file with a SHA-256 or SHA-512 digest, and fetches it if it is not there. What has come
// stays for the next call, unless the digest is wrong.
func (c *Cache) File(ctx context.Context, address, digest string) (string, error) {
	digest = strings.ToLower(digest)
	if hashOf(digest) == nil {
		return "", fmt.Errorf("the digest of %s is neither SHA-256 nor SHA-512", urltext.Hide(address))
	}
	path, err := c.keep(ctx, digest, c.originOf(address), func(part *os.File) error {
		for try := 1; ; try++ {
			resumed, err := c.fetchPatiently(ctx, part, address)
			if err != nil {
				return err
			}
			if err = c.check(ctx, part, Name(address), digest); !errors.Is(err, errDigest) {
				return err
			}
			// What came before the break may be of an earlier file with this URL, or may have been lost in a power cut.
			if errEmpty := part.Truncate(0); errEmpty != nil || !resumed || try >= tries {
				return errors.Join(err, errEmpty)
			}
		}
	})
	if errors.As(err, new(broken)) {
		err = fmt.Errorf("%w; the next run resumes the download", err)
	}
	if err != nil {
		return "", fmt.Errorf("cannot fetch %s: %w", urltext.Hide(address), err)
	}
	return path, nil
}

// originOf returns Entry.Origin for a URL. A file from a folder cannot be fetched again once that has gone.
func (c *Cache) originOf(address string) string {
	if c.From == "" {
		return Name(address)
	}
	path, _ := filepath.Abs(filepath.Join(c.From, Name(address))) // an empty origin keeps the file too
	return path
}

// fetchPatiently is fetch, which outlasts an outage once the download has begun. Without any network it fails at once.
func (c *Cache) fetchPatiently(ctx context.Context, part *os.File, address string) (resumed bool, err error) {
	resumed, err = c.fetch(ctx, part, address)
	if !errors.As(err, new(broken)) {
		return resumed, err
	}
	var most int64
	for try := 0; errors.As(err, new(broken)) || errors.Is(err, errNoAnswer); try++ {
		if info, err := part.Stat(); err == nil && info.Size() >= most+1<<20 {
			most = info.Size()
			try = 0
		}
		if try == tries || ctx.Err() != nil {
			return false, broken{err}
		}
		pause := time.Duration(try) * pauseStep
		if pause > 0 {
			c.notice("%s: %v; trying again in %s", Name(address), err, pause)
		}
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-time.After(pause):
		}
		resumed, err = c.fetch(ctx, part, address)
	}
	return resumed, err
}

// fetch adds what a part lacks, and reports whether it kept bytes that were there.
func (c *Cache) fetch(ctx context.Context, part *os.File, address string) (resumed bool, err error) {
	info, err := part.Stat()
	if err != nil {
		return false, err
	}
	body, from, size, err := c.open(ctx, Request{URL: address, From: info.Size(), Checked: true})
	if err != nil {
		return false, err
	}
	defer func() { _ = body.Close() }()
	return from > 0, writeFrom(part, from, c.counted(ctx, body, Name(address), from, size))
}

// open returns a file from the network or from the folder in its place, with the place of its first byte and its size.
func (c *Cache) open(ctx context.Context, r Request) (body io.ReadCloser, from, size int64, err error) {
	if c.From == "" {
		client := c.Client
		if client == (Client{}) {
			client = UsualClient
		}
		b, err := client.Open(ctx, r)
		if err != nil {
			return nil, 0, 0, err
		}
		return b, b.From, b.Size, nil
	}
	u, err := url.Parse(r.URL)
	if err != nil {
		return nil, 0, 0, errors.New("this is not a URL")
	}
	long := filepath.Join(c.From, filepath.Clean("/"+u.Hostname()+u.Path))
	file, size, err := openRegular(long)
	if errors.Is(err, fs.ErrNotExist) {
		file, size, err = openRegular(filepath.Join(c.From, Name(r.URL)))
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: put it at %s, or at %s", fs.ErrNotExist, filepath.Join(c.From, Name(r.URL)), long)
	}
	return file, 0, size, err
}

var errDigest = errors.New("its digest is wrong")

func (c *Cache) check(ctx context.Context, file *os.File, name, digest string) error {
	sum := hashOf(digest)
	got, err := c.digest(ctx, file, name, sum)
	if err == nil && got != digest {
		err = fmt.Errorf("%w: it is %s, and should be %s; a mirror may lag behind a new release, so try again later",
			errDigest, got, digest)
	}
	return err
}

func (c *Cache) digest(ctx context.Context, file *os.File, name string, sum hash.Hash) (string, error) {
	info, err := file.Stat()
	if err != nil {
		return "", err
	}
	_, err = io.Copy(sum, c.counted(ctx, io.NewSectionReader(file, 0, info.Size()), "checking "+name, 0, info.Size()))
	return hex.EncodeToString(sum.Sum(nil)), err
}

// hashOf returns nil if the text is no digest.
func hashOf(digest string) hash.Hash {
	switch sum, err := hex.DecodeString(digest); {
	case err == nil && len(sum) == sha256.Size:
		return sha256.New()
	case err == nil && len(sum) == sha512.Size:
		return sha512.New()
	}
	return nil
}

// keep returns the path of a kept file. If it is missing, fill completes its part, which an earlier call may have begun.
// One caller at a time does that, and the file gets its name when it is whole and on the disk.
func (c *Cache) keep(ctx context.Context, key, name string, fill func(part *os.File) error) (string, error) {
	if err := c.hold(ctx); err != nil {
		return "", err
	}
	path, partial := filepath.Join(c.Folder, "files", key), filepath.Join(c.Folder, "partial", key)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, err
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.MkdirAll(filepath.Dir(partial), 0o700)); err != nil {
		return "", fmt.Errorf("%w; specify another download directory with %s", err, FolderVariable)
	}
	lock := flock.New(partial + ".lock")
	defer func() { _ = lock.Close() }()
	locked, err := lock.TryLock()
	if err == nil && !locked {
		c.notice("waiting for another run, which is getting %s", name)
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
	err = complete(part, fill)
	err = errors.Join(err, part.Close())
	if err == nil {
		return path, publish(partial, path, name)
	}
	if info, errStat := os.Stat(partial); errStat == nil && info.Size() == 0 {
		_ = os.Remove(partial) // it only takes no room
	}
	return "", err
}

// publish gives a whole part its name.
func publish(partial, path, origin string) error {
	if !strings.HasSuffix(path, unpackedEnding) {
		if err := durable.Replace(filepath.Join(notesOf(path), originNote), []byte(origin)); err != nil {
			return err
		}
	}
	return durable.Rename(partial, path)
}

// complete fills a part, and leaves it read-only on the disk.
func complete(part *os.File, fill func(part *os.File) error) error {
	if err := fill(part); err != nil {
		return err
	}
	return errors.Join(part.Chmod(0o400), part.Sync())
}

func (c *Cache) notice(format string, args ...any) {
	if c.Notice != nil {
		c.Notice(fmt.Sprintf(format, args...))
	}
}
