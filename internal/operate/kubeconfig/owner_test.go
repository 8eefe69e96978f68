//go:build consumers && linux

package kubeconfig

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// sudo may keep HOME. In a folder such as /tmp a stranger must not get the key.
func TestOwnerStays(t *testing.T) {
	for mode, want := range map[os.FileMode]uint32{0o700: 1234, 0o777 | os.ModeSticky: 0} {
		path := fileWith(t, others)
		must(t, os.Chown(path, 1234, 1234))
		must(t, os.Chmod(filepath.Dir(path), mode))
		_, err := Save(path, entry("alice@k8s", "ca", "key"), true)
		must(t, err)
		info, err := os.Stat(path)
		must(t, err)
		if owner := info.Sys().(*syscall.Stat_t).Uid; owner != want {
			t.Errorf("in a folder with the mode %v the file belongs to %d", mode, owner)
		}
	}
}
