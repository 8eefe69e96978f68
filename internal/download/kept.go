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
	_, err := os.Stat(filepath.Join(c.Folder, "files", strings.ToLower(digest)))
	return err == nil
}

// KeptIndex is the last copy of a file of Index. Its URL is not known.
type KeptIndex struct {
	Path string
	fs.FileInfo
}

// Indexes returns the copies of all indexes, the newest first.
func (c *Cache) Indexes() ([]KeptIndex, error) {
	folder := filepath.Join(c.Folder, "indexes")
	entries, err := os.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []KeptIndex
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") { // another run is writing it
			continue
		}
		info, err := entry.Info()
		if err != nil {
			return nil, err
		}
		all = append(all, KeptIndex{filepath.Join(folder, entry.Name()), info})
	}
	slices.SortFunc(all, func(a, b KeptIndex) int { return b.ModTime().Compare(a.ModTime()) })
	return all, nil
}
