package kubernetes

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/base/durable"
)

// SaveShared writes a file into the PKI folder with the modes that kubeadm init gives: everybody can read a
// certificate, and only root anything else.
func SaveShared(pki, name string, data []byte) error {
	path := filepath.Join(pki, filepath.FromSlash(name))
	var made []string
	for folder := filepath.Dir(path); isMissing(folder); folder = filepath.Dir(folder) {
		made = append(made, folder)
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
	for _, folder := range made {
		if err := os.Chmod(folder, 0o755); err != nil {
			return err
		}
	}
	return nil
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
