package download

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Has reports whether the file with the given digest is in the cache.
func (c *Cache) Has(digest string) bool {
	_, err := os.Stat(filepath.Join(c.Dir, "files", strings.ToLower(digest)))
	return err == nil
}

// CachedIndex is the last cached copy of a file from FetchIndex. The cache does not record its URL.
type CachedIndex struct {
	Path string
	fs.FileInfo
}

// ListIndexes returns all cached indexes, newest first.
func (c *Cache) ListIndexes() ([]CachedIndex, error) {
	dir := filepath.Join(c.Dir, "indexes")
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []CachedIndex
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") { // a temporary file that another run is still writing
			continue
		}
		info, err := entry.Info()
		if err != nil {
			return nil, err
		}
		all = append(all, CachedIndex{filepath.Join(dir, entry.Name()), info})
	}
	slices.SortFunc(all, func(a, b CachedIndex) int { return b.ModTime().Compare(a.ModTime()) })
	return all, nil
}
