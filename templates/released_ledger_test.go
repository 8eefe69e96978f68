//go:build consumers

package templates_test

import (
	"bytes"
	"path/filepath"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/secrets"
	"muster/templates"
	"muster/test/released"
)

// Today's install.sh undoes each kind of entry in the ledger of a release. The README in the archive describes the
// machine.
func TestLedgersOfReleases(t *testing.T) {
	t.Parallel()
	dirs, err := filepath.Glob(released.Unpack(t) + "/*/installed")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("no released ledgers: %v", err)
	}
	for _, dir := range dirs {
		t.Run(filepath.Base(filepath.Dir(dir)), func(t *testing.T) {
			m := templates.NewInstalledMachine(t, filepath.Join(dir, "w1.tar"))
			// The script asks for this, to test ufw's rules. The unit stays disabled.
			m.Shell("if command -v ufw; then ufw --force enable; fi")
			m.Install(correctedScript(t, dir))
			for command, want := range map[string]string{
				"find /etc -name added.conf -o -name edited.conf":    "",
				"cat /etc/replaced.conf":                             "from the owner\n",
				"cat /var/lib/muster/install/edited/etc/edited.conf": "edited by the owner\n",
				"cut -d' ' -f3 ~admin/.ssh/authorized_keys":          "owner\nalice\n",
				"id -nG admin":                          "admin\n",
				"getent shadow admin | cut -d: -f2":     "*\n",
				"systemctl is-enabled ufw.service":      "enabled\n",
				"awk '/^[^#]/ { print $2 }' /etc/fstab": "/\n",
			} {
				if got := m.Shell(command); got != want {
					t.Errorf("%s prints %q, want %q", command, got, want)
				}
			}
		})
	}
}

func correctedScript(t *testing.T, dir string) []byte {
	options := generate.ForTests()
	options.Secrets = func() (*secrets.Bundle, error) { return secrets.Load(filepath.Join(dir, "cluster.secrets")) }
	var problems problem.List
	result, err := generate.FromFile(filepath.Join(dir, "corrected.yaml"), options, &problems)
	if err != nil || problems.Failed() {
		t.Fatalf("%v: %v", err, problems.Sorted())
	}
	for _, file := range result.Tree {
		if file.Path == "nodes/w1/install.sh" {
			return bytes.Join(file.Pieces, nil)
		}
	}
	t.Fatal("w1 has no install.sh")
	return nil
}
