package outdir

import (
	"errors"
	"os"
	"path/filepath"

	"muster/internal/base/durable"
)

// Leftovers returns the names next to the folder at dir that an interrupted run of gen's first release left. That
// release replaced the whole folder. Leftovers can have documents, and files that somebody saved in the folder during
// that run.
func Leftovers(dir string) []string {
	var names []string
	for _, suffix := range []string{"lock", "new", "swap", "old", "seen"} {
		name := besideFolder(dir, suffix)
		if _, err := os.Lstat(name); err == nil {
			names = append(names, name)
		}
	}
	return names
}

func besideFolder(dir, suffix string) string {
	if path, err := filepath.Abs(dir); err == nil {
		dir = path
	}
	return filepath.Join(filepath.Dir(dir), "."+filepath.Base(dir)+".muster-"+suffix)
}

// restore moves the tree back to the folder's place. The first release moved it away, and may have been killed before
// it put the new tree there.
func (f *folder) restore() error {
	aside := besideFolder(f.path, "old")
	if info, err := os.Lstat(aside); err != nil || !info.IsDir() {
		return nil
	}
	if _, err := os.Lstat(f.path); err == nil {
		return nil
	}
	held, err := durable.Lock(besideFolder(f.path, "lock"))
	if errors.Is(err, durable.ErrLocked) {
		return f.busy()
	}
	if err == nil {
		defer held.Close()
	}
	return f.do("rename", ".", func() error { return os.Rename(aside, f.path) })
}
