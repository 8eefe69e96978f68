package download

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"muster/internal/base/durable"
)

// The folder notes/DIGEST says where a kept file came from, and has a file for each symbolic link to it.
const (
	originFileName = "origin"
	linkFilePrefix = "link-"

	unpackedSuffix = ".unpacked"
)

// metadataDir takes the path of a kept file.
func metadataDir(path string) string {
	return filepath.Join(path, "../../notes", strings.TrimSuffix(filepath.Base(path), unpackedSuffix))
}

// RegisterSymlink records that a symbolic link leads to a kept file, which the file itself does not show.
func RegisterSymlink(path, link string) error {
	if filepath.Base(filepath.Dir(path)) != "files" { // it is in no cache
		return nil
	}
	return durable.Replace(filepath.Join(metadataDir(path), linkFilePrefix+sha256Hex(link)), []byte(link))
}

// UnregisterSymlink undoes RegisterSymlink.
func UnregisterSymlink(path, link string) {
	_ = os.Remove(filepath.Join(metadataDir(path), linkFilePrefix+sha256Hex(link))) // a note that stays only keeps the file
}

func (c *Cache) newLock() *flock.Flock {
	return flock.New(filepath.Join(c.Dir, "lock"), flock.SetPermissions(0o644))
}

// acquireSharedLock keeps other runs from removing files until Close.
func (c *Cache) acquireSharedLock(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lock != nil {
		return nil
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return fmt.Errorf("%w; specify another download directory with %s", err, CacheDirEnvVar)
	}
	lock := c.newLock()
	_, err := lock.TryRLockContext(ctx, 100*time.Millisecond)
	if err != nil && !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS) { // a cache may be read-only
		return err
	}
	c.lock = lock
	return nil
}

// Close says that the paths which this Cache has returned are no longer needed.
func (c *Cache) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lock != nil {
		_ = c.lock.Close() // nothing was written
		c.lock = nil
	}
}

// WithExclusiveLock calls do while no other run uses the cache, and fails if one does.
func (c *Cache) WithExclusiveLock(do func() error) error {
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return err
	}
	lock := c.newLock()
	defer func() { _ = lock.Close() }()
	locked, err := lock.TryLock()
	if err != nil {
		return err
	}
	if !locked {
		return fmt.Errorf("a gen up or gen serve is using %s: try again when it has ended", c.Dir)
	}
	return do()
}

// CacheEntry is all that the cache has of one digest.
type CacheEntry struct {
	Digest string
	// Origin is the name of a download, or the absolute path of the user's file. It is empty if the file is not whole,
	// or is from an earlier release, which noted no links either.
	Origin string
	// Files are the whole file and what was unpacked from it. Parts are unfinished ones.
	Files, PartialFiles []string
	// Links are those of RegisterSymlink.
	Links []string
}

// Entries returns the cache's own files, and none of another name.
func (c *Cache) Entries() (all []*CacheEntry, err error) {
	byDigest := map[string]*CacheEntry{}
	for _, dir := range []string{"files", "partial"} {
		files, err := os.ReadDir(filepath.Join(c.Dir, dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, file := range files {
			digest := strings.TrimSuffix(file.Name(), unpackedSuffix)
			if newHashForDigest(digest) == nil || !file.Type().IsRegular() {
				continue
			}
			e := byDigest[digest]
			if e == nil {
				e = &CacheEntry{Digest: digest}
				byDigest[digest] = e
				all = append(all, e)
			}
			path := filepath.Join(c.Dir, dir, file.Name())
			if dir == "files" {
				e.Files = append(e.Files, path)
			} else {
				e.PartialFiles = append(e.PartialFiles, path)
			}
		}
	}
	for _, e := range all {
		if err := e.readMetadata(filepath.Join(c.Dir, "notes", e.Digest)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (e *CacheEntry) readMetadata(dir string) error {
	notes, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, note := range notes {
		text, err := os.ReadFile(filepath.Join(dir, note.Name()))
		switch {
		case err != nil:
			return err
		case note.Name() == originFileName:
			e.Origin = string(text)
		case strings.HasPrefix(note.Name(), linkFilePrefix):
			e.Links = append(e.Links, string(text))
		}
	}
	return nil
}

// Remove deletes an entry. It is for the function that Alone calls.
func (c *Cache) Remove(e *CacheEntry) error {
	for _, path := range append(e.PartialFiles, e.Files...) {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return os.RemoveAll(filepath.Join(c.Dir, "notes", e.Digest))
}
