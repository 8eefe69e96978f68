//go:build unix

package kubernetes_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"muster/internal/rendezvous/kubernetes"
)

func TestSharedFilesGetTheModesOfKubeadm(t *testing.T) {
	top := filepath.Join(t.TempDir(), "own")
	if err := os.Mkdir(top, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range kubernetes.Shared {
		if err := kubernetes.WritePKIFile(top+"/kubernetes/pki", name, []byte("only for tests")); err != nil {
			t.Fatal(err)
		}
	}
	const pki = "kubernetes/pki/"
	for name, want := range map[string]fs.FileMode{"": 0o700, "kubernetes": 0o755, pki: 0o755, pki + "etcd": 0o755,
		pki + "ca.crt": 0o644, pki + "etcd/ca.crt": 0o644, pki + "ca.key": 0o600, pki + "sa.key": 0o600, pki + "sa.pub": 0o600} {
		info, err := os.Stat(filepath.Join(top, name))
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode().Perm() != want {
			t.Errorf("%s has the mode %v, want %v", name, info.Mode().Perm(), want)
		}
	}
}
