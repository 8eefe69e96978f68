package show

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/node"
	"muster/templates"
	"muster/test/released"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOurScriptsAreNotAltered(t *testing.T) {
	all, err := templates.AllScripts()
	must(t, err)
	scripts := [][]byte{all}
	for _, folder := range []string{released.Unpack(t), "../../generate/netboot"} {
		must(t, filepath.WalkDir(folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(name) != ".sh" {
				return err
			}
			text, err := os.ReadFile(name)
			scripts = append(scripts, text)
			return err
		}))
	}
	script, err := templates.Script(templates.Steps)
	must(t, err)
	scripts = append(scripts, templates.RestoreComments(script), templates.RestoreComments(templates.RenewCertificatesScript()))
	lines := map[string]bool{}
	for _, script := range scripts {
		for line := range strings.Lines(string(script)) {
			lines[strings.TrimSpace(line)] = true
		}
	}
	for line := range lines {
		if got := redactFileText(node.File{Contents: []byte(line)}); got != line {
			t.Errorf("ourCode lacks a part of this line:\n%s\n%s", line, got)
		}
	}
}

func TestSecretInEditedScriptIsHidden(t *testing.T) {
	script := string(templates.RenewCertificatesScript())
	got := redactFileText(node.File{Path: "/renew-certificates.sh", Contents: []byte(script + "TOKEN=only-for-tests\n")})
	if diff := cmp.Diff(script+"TOKEN=REDACTED\n", got); diff != "" {
		t.Error(diff)
	}
}
