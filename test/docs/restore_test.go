package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muster/internal/spec"
)

// TestRestoreByHandCopiesEveryKey runs the lines between kubeadm reset and etcdutl on an unpacked backup.
func TestRestoreByHandCopiesEveryKey(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/backup-format.md")
	found := regexp.MustCompile(`(?s)kubeadm reset --force\n(.*?)\./etcdutl`).FindSubmatch(page)
	if found == nil {
		t.Fatal("the page has no such lines", err)
	}
	for entries, want := range map[string]string{
		"pki/ca.key":                 "ca.key",
		"pki/ca.key encryption.yaml": "ca.key " + spec.EncryptionConfigFile,
	} {
		folder := t.TempDir()
		script := "mkdir pki machine; touch " + entries + "\n" + strings.ReplaceAll(string(found[1]), "/etc/kubernetes", "machine") +
			"ls " + filepath.Join("machine", "pki")
		command := exec.Command("sh", "-ec", script)
		command.Dir = folder
		out, err := command.CombinedOutput()
		if got := strings.Join(strings.Fields(string(out)), " "); err != nil || got != want {
			t.Errorf("a backup with %s gives %s, want %s: %v", entries, got, want, err)
		}
	}
}
