package durable

import (
	"os"
	"path/filepath"
)

// Rename gives a file another name in its folder, and replaces the file that has it. When Rename returns, that is on the disk.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return syncDir(filepath.Dir(to))
}
