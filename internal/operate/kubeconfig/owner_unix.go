//go:build unix

package kubeconfig

import (
	"os"
	"path/filepath"
	"syscall"
)

// preserveOwner gives a new file the owner of the old one, for sudo with the user's HOME. In a folder such as /tmp it does
// not, because anybody may have put the old file there to get the key.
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
