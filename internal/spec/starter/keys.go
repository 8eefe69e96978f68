package starter

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// OwnKeys returns the public SSH keys in a home directory, and an error for each file that it cannot read.
func OwnKeys(home string) (keys []string, unread []error) {
	if home == "" {
		return nil, nil
	}
	folder := filepath.Join(home, ".ssh")
	entries, err := os.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		unread = append(unread, err)
	}
	for _, entry := range entries {
		found, err := keysIn(filepath.Join(folder, entry.Name()))
		if err != nil {
			unread = append(unread, err)
		}
		for _, key := range found {
			if !slices.ContainsFunc(keys, func(other string) bool { return spec.AuthorizedKey(other) == spec.AuthorizedKey(key) }) {
				keys = append(keys, key)
			}
		}
	}
	return keys, unread
}

// keysIn returns nothing for what is no .pub file.
func keysIn(file string) (keys []string, err error) {
	if filepath.Ext(file) != ".pub" {
		return nil, nil
	}
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() { // a pipe would block
		return nil, err
	}
	data, err := decode.ReadFile(file, decode.MaxSize)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(strings.TrimPrefix(string(decode.UTF8(data)), "\ufeff")) {
		if key := strings.TrimSpace(line); spec.IsSSHKey(key) {
			keys = append(keys, key)
		}
	}
	return keys, nil
}
