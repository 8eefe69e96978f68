package operator_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestRestoreKeepsDataToItself: only root reads the restored etcd, a second restore does not replace it, and neither the backup nor its key
// stays on the disk.
func TestRestoreKeepsDataToItself(t *testing.T) {
	old, _ := newPlane(t, "cp1")
	blank, mark, err := sent(t, old)
	must(t, err)
	mark.PeerURL = "https://127.0.0.1:2380"
	etcd := filepath.Join(t.TempDir(), "etcd")
	must(t, blank.RestoreBeforeInit(mark, etcd))
	files := 0
	must(t, filepath.WalkDir(etcd, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		files++
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	}))
	if files < 5 {
		t.Errorf("etcd has only %d files and folders", files)
	}
	if err := blank.RestoreBeforeInit(mark, etcd); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("a restore over data: %v", err)
	}
	must(t, blank.RemoveRestoreFiles())
	if left, _ := os.ReadDir(blank.Path("state/rendezvous.restore")); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}
