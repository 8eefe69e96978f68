//go:build consumers

package backup

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Without gen, people open a backup and check it with age, tar, sha256sum and openssl.
func TestByHand(t *testing.T) {
	k, folder := keysOf(t, "k8s"), t.TempDir()
	must(t, os.WriteFile(filepath.Join(folder, "file"), written(t, k, k.signer, snapshotOf(t, 100_000)), 0o600))
	must(t, os.WriteFile(filepath.Join(folder, "ca.crt"), k.Certificate(), 0o600))
	shell := exec.Command("bash", "-ec", `set -o pipefail; age -d -i - file | tar -xz; sha256sum -c SHA256SUMS
openssl verify -CAfile ca.crt signer.crt
openssl dgst -sha256 -verify <(openssl x509 -in signer.crt -pubkey -noout) -signature SHA256SUMS.sig SHA256SUMS; stat -c %a pki/ca.key`)
	shell.Dir, shell.Stdin = folder, strings.NewReader(string(k.BackupKey().Reveal())+"\n")
	out, err := shell.Output()
	const want = "backup.json: OK\npki/ca.key: OK\npki/etcd/ca.key: OK\nencryption.yaml: OK\nsnapshot.db: OK\n" +
		"signer.crt: OK\nVerified OK\n600\n"
	if err != nil || string(out) != want {
		t.Errorf("%v (make test-deps installs age):\n%s", err, out)
	}
}

// A backup that does not fit leaves the old ones, no part of itself, and room for etcd.
func TestFullDisk(t *testing.T) {
	f := Dir(t.TempDir())
	must(t, syscall.Mount("tmpfs", string(f), "tmpfs", 0, "size=260m"))
	defer func() { must(t, syscall.Unmount(string(f), 0)) }()
	_, err := f.Add(madeOn(1), "", 1, writeText)
	must(t, err)
	size := 0
	_, err = f.Add(madeOn(2), "", 1, func(w io.Writer) error {
		for ; ; size += 64 << 10 {
			if _, err := w.Write(make([]byte, 64<<10)); err != nil {
				return err
			}
		}
	})
	if !errors.Is(err, syscall.ENOSPC) || size > 5<<20 {
		t.Errorf("after %d bytes: %v", size, err)
	}
	has(t, f, nameOn(1))
}
