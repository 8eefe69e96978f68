//go:build consumers

package repo_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The test needs root, to change owners.
func TestSudoInstallGivesTheBuildBack(t *testing.T) {
	script, err := filepath.Abs("../../mk/give-back.sh")
	if err != nil {
		t.Fatal(err)
	}
	clone := t.TempDir()
	for _, file := range []string{"bin/gen", "bin/theirs", "build/chroot/shadow"} {
		write(t, filepath.Join(clone, file), "")
	}
	run(t, clone, true, "", "sh", "-ec", "chown 1234 .; chown 99 bin/theirs; ln -s ../build/chroot bin/link; ln -s chroot build/go")
	owns := func(caller string, want ...string) {
		t.Helper()
		run(t, clone, true, "", "env", "SUDO_UID="+caller, script, "bin", "build/go", "build/missing")
		got := strings.Fields(run(t, clone, true, "", "find", ".", "-uid", "1234"))
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("after sudo by %q the clone's owner has %q, want %q", caller, got, want)
		}
	}
	owns("", ".")
	owns("99", ".")
	owns("1234", ".", "./bin", "./bin/gen", "./bin/link", "./build", "./build/go")
}
