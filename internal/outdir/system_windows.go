package outdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"

	"muster/internal/base/durable"
)

// systemHasModes is false because Windows knows only the read-only bit, so modes say nothing about privacy.
const systemHasModes = false

// systemAdvice is what to do about frequent errors.
var systemAdvice = []struct {
	err  error
	text string
}{
	{windows.ERROR_DISK_FULL, "free some space there or choose another -out"},
	{windows.ERROR_WRITE_PROTECT, "choose another -out, on a volume that can be written"},
	{windows.ERROR_SHARING_VIOLATION, "close the programs that use the directory"},
	{windows.ERROR_ACCESS_DENIED, "close the programs that use the directory, make it writable for this user, or choose another -out"},
}

// create makes a new file.
func create(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
}

// disks is empty here, because each sync goes through the whole folder.
type disks map[string]bool

func (disks) add(string, fs.FileInfo) error { return nil }
func (disks) close()                        {}

// sync waits until every file in the folder root is on the disk, one after the other. Windows cannot sync a folder,
// but NTFS journals renames by itself.
func (disks) sync(root string) error {
	return filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || entry.Name() == durable.LockName {
			return err
		}
		f, err := os.OpenFile(name, os.O_RDWR, 0)
		if errors.Is(err, fs.ErrPermission) {
			return nil // somebody else's
		}
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}
