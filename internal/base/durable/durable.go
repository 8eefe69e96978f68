// Package durable writes, reads and locks files that have to survive a power cut. It must not know what is in them.
package durable

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// Replace writes a file with mode 0600, and makes its folder if that is missing. After a power cut either the old or
// the new file is there, never a part of one. When Replace returns, the new file is on the disk.
func Replace(path string, data []byte) error {
	return Write(path, func(file *os.File) error {
		_, err := file.Write(data)
		return err
	})
}

// Write is like Replace for contents that do not fit into memory. fill writes them, and may read them back. If it fails,
// the old file stays. On Linux the new file has no name until it is whole, so a program that is killed leaves no part
// of it. Elsewhere, and on file systems that cannot do that, it is a hidden file next to path meanwhile.
func Write(path string, fill func(*os.File) error) error {
	folder := filepath.Dir(path)
	if err := mkdirAllSynced(folder); err != nil {
		return err
	}
	hidden := hiddenTempPath(path)
	defer func() { _ = os.Remove(hidden) }() // fails after the rename, because the name is gone
	if err := writeAndLink(hidden, hidden, fill); err != nil {
		return err
	}
	if err := os.Rename(hidden, path); err != nil {
		return err
	}
	return syncDir(folder)
}

// Create writes a new file with mode 0600 into a folder that exists. The file appears whole and on the disk, or not at
// all. It replaces nothing and follows no symlink: if the name is taken, the error wraps fs.ErrExist.
func Create(path string, data []byte) error {
	hidden := hiddenTempPath(path)
	err := writeAndLink(path, hidden, func(file *os.File) error {
		_, err := file.Write(data)
		return errors.Join(err, file.Chmod(0o600)) // a umask may take rights from the owner too
	})
	_ = os.Remove(hidden) // it need not be there
	if err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

func hiddenTempPath(path string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+"."+rand.Text()[:10])
}

// writeAndLink fills a new file, and links it to path when it is on the disk. If the file needs a name before that, it gets the
// name hidden, which the caller removes.
func writeAndLink(path, hidden string, fill func(*os.File) error) (err error) {
	file, link, err := createTemp(hidden)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if err := fill(file); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	return link(path)
}

// createNamedTemp is create for a file that has the name hidden from the start.
func createNamedTemp(hidden string) (*os.File, func(path string) error, error) {
	file, err := os.OpenFile(hidden, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	return file, func(path string) error {
		if path == hidden {
			return nil
		}
		return os.Link(hidden, path)
	}, err
}

// mkdirAllSynced makes a folder and its parents so that they survive a power cut.
func mkdirAllSynced(folder string) error {
	if info, err := os.Stat(folder); err == nil && info.IsDir() {
		return nil
	}
	parent := filepath.Dir(folder)
	if parent != folder {
		if err := mkdirAllSynced(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(folder, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncDir(parent)
}

func syncDir(folder string) error {
	if runtime.GOOS == "windows" { // it cannot sync folders
		return nil
	}
	dir, err := os.Open(folder)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// WriteJSON writes a value as JSON, with Replace.
func WriteJSON(path string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return Replace(path, append(data, '\n'))
}

// ReadJSON reads a file that WriteJSON wrote. If the file does not exist, the value stays as it is.
func ReadJSON(path string, value any) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf("%s cannot be read: %w", path, err)
	}
	return nil
}

// LockName is the file that Lock makes in a folder where a folder itself cannot be locked.
const LockName = ".muster-lock"
