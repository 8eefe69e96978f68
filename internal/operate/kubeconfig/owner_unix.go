//go:build unix

package kubeconfig

import (
	"os"
	"path/filepath"
	"syscall"
)

// preserveOwner gives a new file the owner of the old file, which matters when gen runs under sudo with the user's
// HOME. It does nothing in a sticky directory such as /tmp, where anybody could have created the old file to obtain
// the private key.
func preserveOwner(file *os.File, old string) error {
	info, err := os.Stat(old)
	if err != nil {
		return nil // there is no old file
	}
	owner := info.Sys().(*syscall.Stat_t)
	folder, err := os.Stat(filepath.Dir(old))
	if err != nil || int(owner.Uid) == os.Geteuid() || folder.Mode()&os.ModeSticky != 0 {
		return err
	}
	return file.Chown(int(owner.Uid), int(owner.Gid))
}
