package kubernetes

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/base/durable"
)

// WritePKIFile writes a file into the PKI directory with the same modes as kubeadm init: certificates are
// world-readable, and all other files are readable only by root.
func WritePKIFile(pki, name string, data []byte) error {
	path := filepath.Join(pki, filepath.FromSlash(name))
	var made []string
	for dir := filepath.Dir(path); isMissing(dir); dir = filepath.Dir(dir) {
		made = append(made, dir)
	}
	err := durable.Write(path, func(file *os.File) error {
		if _, err := file.Write(data); err != nil || !strings.HasSuffix(name, ".crt") {
			return err
		}
		return file.Chmod(0o644)
	})
	if err != nil {
		return err
	}
	for _, dir := range made {
		if err := os.Chmod(dir, 0o755); err != nil {
			return err
		}
	}
	return nil
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
