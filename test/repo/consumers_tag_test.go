package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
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
		"../../mk/test.mk": `(?m)^test-consumers: .*\n\t.*go test -tags consumers .*\$\(consumer_packages\)$`,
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

// make finds the packages and their tests by a search, and Go knows which files the tag adds.
func TestConsumerTestsAreAll(t *testing.T) {
	listed, err := exec.Command("make", "-sC", "../..", "--eval", "list: ; @echo $(consumer_packages) $(subst |, ,$(consumer_tests))",
		"list").Output()
	if err != nil {
		t.Fatal(err)
	}
	found := strings.Fields(string(listed))
	const testFiles = `{{range .TestGoFiles}}{{$.Dir}}/{{.}} {{end}}{{range .XTestGoFiles}}{{$.Dir}}/{{.}} {{end}}`
	usual := strings.Fields(strings.Join(goList(t, "-f", testFiles, "./..."), " "))
	for file := range strings.FieldsSeq(strings.Join(goList(t, "-tags", "libsqlite3,consumers", "-f", testFiles, "./..."), " ")) {
		if slices.Contains(usual, file) {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, test := range regexp.MustCompile(`(?m)^func (Test\w*|Fuzz\w*|Example\w*)\(`).FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(found, test[1]) {
				t.Errorf("make test-consumers leaves out %s of %s", test[1], file)
			}
		}
	}
	const files = "{{.ImportPath}} {{.GoFiles}} {{.TestGoFiles}} {{.XTestGoFiles}}"
	without := goList(t, "-f", files, "./...")
	for _, line := range goList(t, "-tags", "libsqlite3,consumers", "-f", files, "./...") {
		name, _, _ := strings.Cut(line, " ")
		folder := "." + strings.TrimPrefix(name, "muster") + "/"
		if !slices.Contains(without, line) && !slices.Contains(found, folder) {
			t.Errorf("make test-consumers leaves out %s", folder)
		}
	}
}
