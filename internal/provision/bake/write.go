package bake

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/base/durable"
)

// WriteScripts writes scripts into a directory. It writes nothing if it would overwrite a file that gen image did not
// create.
func WriteScripts(dir string, scripts []Script) error {
	for _, s := range scripts {
		if err := checkReplaceable(filepath.Join(dir, s.Name)); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, s := range scripts {
		err := durable.Write(filepath.Join(dir, s.Name), func(file *os.File) error {
			_, err := file.Write(s.Text)
			return errors.Join(err, file.Chmod(0o755))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkReplaceable returns an error if a file exists and is not a script from gen image. It ignores line endings,
// which git may have changed.
func checkReplaceable(name string) error {
	info, err := os.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		text, err := io.ReadAll(io.LimitReader(file, int64(len(scriptHeader))+1))
		if err != nil || strings.HasPrefix(strings.ReplaceAll(string(text), "\r", ""), scriptHeader) {
			return err
		}
	}
	return fmt.Errorf("%s was not written by gen image: move it away, or choose another -out", name)
}
