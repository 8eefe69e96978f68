package durable

import (
	"os"
	"path/filepath"
)

// Rename renames a file within its directory, and replaces any file with the new name. When Rename returns, the change
// is synced to disk.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return syncDir(filepath.Dir(to))
}
