package templates

import (
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// inFolder runs commands as a step does, after the functions of some libraries. What these keep in /var/lib is in the
// folder, so no root is needed.
func inFolder(t *testing.T, folder, commands string, libraries ...string) (string, error) {
	t.Helper()
	var text string
	for _, name := range libraries {
		library, err := FS.ReadFile("scripts/" + name)
		must(t, err)
		text += strings.ReplaceAll(string(library), "/var/lib/", "./")
	}
	bash := exec.Command("bash", "-ec", text+"sync() { :; }\n"+commands)
	bash.Dir = folder
	out, err := bash.CombinedOutput()
	return string(out), err
}

// A download takes the place of a file only if it has the digest. Otherwise nothing of it is left.
func TestFetchKeepsOnlyTheRightFile(t *testing.T) {
	right := []byte("right")
	for _, sum := range []string{fmt.Sprintf("%x", sha256.Sum256(right)), fmt.Sprintf("%x", sha512.Sum512(right))} {
		for served, want := range map[string]string{"right": "right", "wrong": "old"} {
			folder := t.TempDir()
			must(t, os.WriteFile(filepath.Join(folder, "file"), []byte("old"), 0o644))
			out, err := inFolder(t, folder, `get() { printf `+served+` >"$1"; }; fetch URL `+sum+` ./file`, "lib.sh", "fetch.sh")
			if refused := err != nil && strings.Contains(out, "does not have the digest"); refused != (served == "wrong") {
				t.Errorf("the %s file: %v: %s", served, err, out)
			}
			files, err := os.ReadDir(folder)
			must(t, err)
			if got, _ := os.ReadFile(filepath.Join(folder, "file")); string(got) != want || len(files) != 1 {
				t.Errorf("after the %s download the file has %q, and the folder %v", served, got, files)
			}
		}
	}
}

// The undoing of an interrupted kubeadm deletes etcd's data only if that kubeadm has made them.
func TestUndoKeepsDataOfEtcdThatWereThere(t *testing.T) {
	const interrupted = `
ROLE=control-plane
kubeadm() { if [[ $* != *"--skip-phases remove-etcd-member"* ]]; then rm -rf etcd/*; fi; }
tar() { :; }
own_etcd
commit kept
mkdir -p etcd/member
undo_kubeadm`
	for before, kept := range map[string]bool{
		"true": false, "mkdir etcd": false, "mkdir -p etcd/lost+found": false, "mkdir -p etcd/member": true,
		"mkdir -p disk/member && ln -s disk etcd": true,
	} {
		folder := t.TempDir()
		if out, err := inFolder(t, folder, before+interrupted, "lib.sh", "control-plane.sh"); err != nil {
			t.Fatalf("%s: %v: %s", before, err, out)
		}
		if _, err := os.Stat(filepath.Join(folder, "etcd/member")); (err == nil) != kept {
			t.Errorf("after %q etcd's data are kept: %t", before, !kept)
		}
	}
}
