package main

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The first failure ends the test, before a command that connects or serves gets that spec.
func TestUnreadableFileOfTheSpecStopsEveryCommand(t *testing.T) {
	t.Parallel()
	const whole = "apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec:\n  profile: debian12-containerd\n" +
		"  nodes: [{name: cp, role: control-plane, address: 127.0.0.1}]\n"
	dir := t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	env := environment{"MUSTER_SECRETS": "test.secrets"}
	gen := func(args ...string) (int, string) {
		var said strings.Builder
		o := printingTo(&said, &said)
		o.dir = dir
		o.getenv = env.get
		code := o.run(t.Context(), args)
		return code, said.String()
	}
	if code, said := gen("secrets"); code != exitGood {
		t.Fatal(said)
	}
	err := errors.Join(os.Mkdir(path("folder"), 0o700), os.Symlink("gone", path("link")), os.WriteFile(path("closed"), []byte("{}"), 0))
	for name, text := range map[string]string{
		"whole": whole, "base": "spec: {kubernetes: {hardening: cis}}\n", "empty": "", "comment": "# to do\n", "broken": "spec: {a: [\n",
		"latin1": "# B\xfcro\n{}\n", "utf16": "{\x00}\x00", "words": "access denied\n", "second": "{}\n---\nspec: {}\n",
		"sops": whole + "sops: {mac: 'ENC[AES256_GCM,data:only-for-tests]'}\n",
		"age":  "age-encryption.org/v1\n\xff", "crypt": "\x00GITCRYPT\x00\xff",
	} {
		err = errors.Join(err, os.WriteFile(path(name), []byte(text), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	causes := map[string]string{
		"missing": "missing: no such file", "folder": "folder: is a directory", "link": "it is a symlink to gone",
		"empty": "empty:1:1: the file is empty", "comment": "comment:1:1: the file is empty", "broken": "broken:", "words": "words:1:1",
		"latin1": "is not UTF-8", "utf16": "as UTF-8", "second": "a second document", "sops": "encrypted with SOPS",
		"age": "encrypted with age", "crypt": "encrypted with git-crypt", "": "name",
	}
	if os.Getuid() != 0 {
		causes["closed"] = "closed: permission denied"
	}
	commands := []string{"-out out", "render", "check", "diff", "golden", "show cp", "explain nodes/cp/user-data", "list images", "image",
		"secrets", "status", "kubeconfig", "backup -key", "backup file", "restore file", "revoke cp", "reopen cp",
		"apply -dry-run", "remove cp -dry-run", "pin", "serve", "up", "down", "ssh cp", "console cp"}
	for n, bad := range slices.Sorted(maps.Keys(causes)) {
		cause := causes[bad]
		for at, files := range [][]string{{bad, "base", "whole"}, {"base", bad, "whole"}, {"base", "whole", bad}, {"whole", bad, "whole"}} {
			for i, command := range commands {
				if i > 0 && (n+i)%4 != at { // the main command meets every position, and the others take turns
					continue
				}
				args := strings.Fields(command)
				env[specEnvVar] = strings.Join(files, string(os.PathListSeparator))
				if (n/4+at)%2 == 0 {
					env[specEnvVar] = ""
					args = slices.Concat(args, []string{"-spec", files[0], "-spec", files[1], "-spec", files[2]})
				}
				if code, said := gen(args...); code == exitGood || !strings.Contains(said, cause) || strings.Contains(said, "127.0.0.1") {
					t.Fatalf("gen %s with %q exits with %d, and should say only %q:\n%s", command, files, code, cause, said)
				}
			}
		}
	}
}
