package consumer

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"
)

// Shellcheck checks shell scripts, by name, with every severity down to style. Each script names its shell in the #!
// line.
func Shellcheck(tb testing.TB, scripts map[string][]byte) {
	tb.Helper()
	if len(scripts) == 0 {
		tb.Fatal("no script to check")
	}
	dir := tempDir(tb, "")
	argv := []string{installed(tb, "shellcheck"), "--norc", "--severity=style", "--format=gcc"}
	for _, name := range slices.Sorted(maps.Keys(scripts)) {
		path := filepath.Join(dir, name)
		writeFile(tb, path, scripts[name], 0o644)
		argv = append(argv, path)
	}
	res := command(nil, argv...)
	if res.err != nil {
		res.fail(tb, "shellcheck")
	}
}
