package repo_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// neededConsumer is what only a test with the build tag may use: a program of build/, or a function that runs one.
// JSONSchema and Refuses run none.
var neededConsumer = regexp.MustCompile(`\bconsumer\.([A-IK-QS-Z]\w*)|build/(tools|chroot-debian12)`)

// TestConsumersHaveTheirTag: go test ./... passes on a fresh clone with nothing but Go, and CI leaves no test out.
func TestConsumersHaveTheirTag(t *testing.T) {
	for file, want := range map[string]string{
		"../../.ci/run":    `(?m)^make test-consumers$`,
		"../../mk/test.mk": `(?m)^test-consumers: .*\n\t.*go test -tags consumers .*\./\.\.\.$`,
	} {
		text, err := os.ReadFile(file)
		if err != nil || !regexp.MustCompile(want).Match(text) {
			t.Errorf("%s has no line %s: %v", file, want, err)
		}
	}
	seen := 0
	for _, line := range goList(t, "-f", `{{.Dir}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`, "./internal/...",
		"./templates", "./test/golden", "./test/released") {
		dir, names, _ := strings.Cut(line, " ")
		for _, name := range strings.Fields(names) {
			seen++
			text, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			if found := neededConsumer.Find(text); found != nil && name != "consumers_tag_test.go" {
				t.Errorf("%s/%s uses %s: it needs the line //go:build consumers", dir, name, found)
			}
		}
	}
	if seen < 100 {
		t.Errorf("only %d files with tests were seen", seen)
	}
}
