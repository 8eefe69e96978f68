// Package durable writes and reads files that have to survive a power cut. It must not know what is in them.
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
	if err := makeFolder(folder); err != nil {
		return err
	}
	hidden := filepath.Join(folder, "."+filepath.Base(path)+"."+rand.Text()[:10])
	file, name, err := create(hidden)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(hidden) }() // fails after the rename, because the name is gone
	err = fill(file)
	if err == nil {
		err = file.Sync()
	}
	if err == nil {
		err = name()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err := os.Rename(hidden, path); err != nil {
		return err
	}
	return syncFolder(folder)
}

// createNamed is create for a file that has its name from the start.
func createNamed(path string) (*os.File, func() error, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	return file, func() error { return nil }, err
}

// makeFolder makes a folder and its parents so that they survive a power cut.
func makeFolder(folder string) error {
	if info, err := os.Stat(folder); err == nil && info.IsDir() {
		return nil
	}
	above := filepath.Dir(folder)
	if above != folder {
		if err := makeFolder(above); err != nil {
			return err
		}
	}
	if err := os.Mkdir(folder, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncFolder(above)
}

func syncFolder(folder string) error {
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
