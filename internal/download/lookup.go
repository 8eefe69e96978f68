package download

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Has reports whether File returns the file with a digest without fetching it.
func (c *Cache) Has(digest string) bool {
	_, err := os.Stat(filepath.Join(c.Dir, "files", strings.ToLower(digest)))
	return err == nil
}

// CachedIndex is the last copy of a file of Index. Its URL is not known.
type CachedIndex struct {
	Path string
	fs.FileInfo
}

// ListIndexes returns the copies of all indexes, the newest first.
func (c *Cache) ListIndexes() ([]CachedIndex, error) {
	dir := filepath.Join(c.Dir, "indexes")
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []CachedIndex
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") { // another run is writing it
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
