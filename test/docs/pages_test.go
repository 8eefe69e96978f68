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

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ +(.+)$`)
	fence   = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	dropped = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
	// installed matches what mk/share.sh copies.
	installed = regexp.MustCompile(`^(README\.md$|docs/|examples/)`)
)

// manual returns the README and the pages of docs, by their paths in the repository.
func manual(t *testing.T) []string {
	t.Helper()
	pages := []string{"README.md"}
	err := fs.WalkDir(os.DirFS(root), "docs", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil || len(pages) < 10 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	return pages
}

// read returns a file of the repository.
func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// commandsOf returns the blocks of commands between a heading of a page in docs and the next one.
func commandsOf(t *testing.T, page, title string) (blocks []string) {
	t.Helper()
	_, section, _ := strings.Cut(read(t, "docs/"+page), "## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, block := range fence.FindAllString(section, -1) {
		if commands, plain := strings.CutPrefix(block, "```\n"); plain {
			blocks = append(blocks, strings.TrimSuffix(commands, "```"))
		}
	}
	if len(blocks) == 0 {
		t.Fatalf("docs/%s has no commands under %q", page, title)
	}
	return blocks
}

// headings returns the headings of a page, in lower case.
func headings(text string) (all []string) {
	for _, found := range heading.FindAllStringSubmatch(fence.ReplaceAllString(text, ""), -1) {
		all = append(all, strings.ToLower(found[1]))
	}
	return all
}

// TestLinks: every link between pages leads to a file, and to a heading in it.
func TestLinks(t *testing.T) {
	others := []string{"internal/rendezvous/DESIGN.md", "internal/spec/RULES.md", "internal/kube/README.md", "test/README.md",
		"test/e2e/README.md", "test/e2e/results/README.md", "test/e2e/results/interruptions.md", "test/golden/procedure.md",
		"CONTRIBUTING.md", "contributing/decisions.md", "contributing/development.md", "contributing/figures.md",
		"contributing/rendezvous-api.md"}
	for _, page := range append(manual(t), others...) {
		for _, found := range link.FindAllStringSubmatch(fence.ReplaceAllString(read(t, page), ""), -1) {
			if strings.Contains(found[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(found[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if slices.Contains(manual(t), page) && !installed.MatchString(target) {
				t.Errorf("%s: %s is not installed with the docs; name the file without a link", page, found[1])
			}
			isAnchor := func(title string) bool {
				return strings.ReplaceAll(dropped.ReplaceAllString(title, ""), " ", "-") == anchor
			}
			text, err := os.ReadFile(filepath.Join(root, target))
			if err != nil {
				t.Errorf("%s: %s leads nowhere", page, found[1])
			} else if anchor != "" && !slices.ContainsFunc(headings(string(text)), isAnchor) {
				t.Errorf("%s: %s names no heading of that page", page, found[1])
			}
		}
	}
}
