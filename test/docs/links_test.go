// Package docs compares the pages that people read with the program.
package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// root is the repository.
const root = "../.."

// named matches a page that the program, a comment or a template names, and the heading behind it, if there is one.
var named = regexp.MustCompile(`\b((?:docs|contributing)/[a-z-]+\.md)(?:, \\?"([^"\\]+)\\?")?`)

// TestNamedPages: messages and comments name pages that exist, and headings that are in them.
func TestNamedPages(t *testing.T) {
	found := 0
	for _, folder := range []string{"cmd", "internal", "mk", "profiles", "templates", "examples", "test/e2e"} {
		err := filepath.WalkDir(filepath.Join(root, folder), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || !slices.Contains([]string{".go", ".mk", ".sh", ".yaml", ".txt"}, filepath.Ext(path)) {
				return err
			}
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			for _, page := range named.FindAllStringSubmatch(joined(string(text)), -1) {
				found++
				content, err := os.ReadFile(filepath.Join(root, page[1]))
				if err != nil {
					t.Errorf("%s names %s, which does not exist", path, page[1])
				} else if page[2] != "" && !strings.Contains(string(content), "## "+page[2]+"\n") {
					t.Errorf("%s: %s has no heading %q", path, page[1], page[2])
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 50 {
		t.Errorf("only %d places name a page", found)
	}
}

// joined returns Go's text with the strings in one piece that are written over several lines.
func joined(text string) string { return split.ReplaceAllString(text, "") }

var split = regexp.MustCompile("[\"`] \\+\\s*[\"`]")
