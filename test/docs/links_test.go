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

	"github.com/google/go-cmp/cmp"
)

// root is the repository.
const root = "../.."

// citation is a reference to a page. The heading is optional.
type citation struct{ Page, Heading string }

// releasedCitations are printed by scripts and rendezvous binaries on running machines, even if the source no longer
// has them. They lack the section's directory, so a reader finds the page by its file name, as docs/README.md says.
var releasedCitations = []citation{
	{"docs/air-gapped.md", "Package keys"},
	{"docs/backup.md", ""},
	{"docs/disks.md", "Choose a disk by what it is"},
	{"docs/images.md", ""},
	{"docs/rendezvous-api.md", ""},
	{"docs/upgrade.md", "Update the rendezvous"},
}

var (
	// cited matches a page, with a heading before or after it.
	cited = regexp.MustCompile(`(?:(?:"([A-Z][^"\n]+)"|see ([A-Z][a-z ]+)) in )?\b((?:docs|contributing)/[a-z0-9/-]+\.md)` +
		`(?:(?:,| says under) "([^"\n]+)")?`)
	// bareName matches the name of a Markdown file in running text, without a directory.
	bareName = regexp.MustCompile("(?: |[^]\"]\\()`?([a-z0-9-]+\\.md)\\b")
	// lineBreak matches the gap in a Go string or a comment that continues on the next line.
	lineBreak = regexp.MustCompile("[\"`] ?\\+\\s*[\"`]|\n\\s*(?://|#)")
	// signpost matches a section of one sentence with a link.
	signpost = regexp.MustCompile(`^[^\n]*\]\([^\n]*$`)
)

// citations returns the references to pages in a source file.
func citations(source string) (all []citation) {
	text := strings.ReplaceAll(lineBreak.ReplaceAllString(source, ""), `\"`, `"`)
	for _, match := range cited.FindAllStringSubmatch(text, -1) {
		all = append(all, citation{Page: match[3], Heading: match[1] + match[2] + match[4]})
	}
	return all
}

// problem returns why a reader would not find the cited text, or "".
func (c citation) problem() string {
	page, err := os.ReadFile(filepath.Join(root, c.Page))
	if err != nil {
		return "the page does not exist"
	}
	if c.Heading == "" {
		return ""
	}
	_, section, found := strings.Cut(string(page), "## "+c.Heading+"\n")
	if !found {
		return "the page has no such heading"
	}
	section, _, _ = strings.Cut(section, "\n#")
	if signpost.MatchString(strings.TrimSpace(section)) {
		return "the section only links to another page; cite that page"
	}
	return ""
}

func TestCitationsAreRecognized(t *testing.T) {
	for source, want := range map[string]citation{
		`"see docs/etcd-3.md"`:                              {"docs/etcd-3.md", ""},
		`"see docs/a.md, \"One two\""`:                      {"docs/a.md", "One two"},
		`(see "One two" in docs/a.md)`:                      {"docs/a.md", "One two"},
		`see One two in docs/a.md`:                          {"docs/a.md", "One two"},
		`as docs/a.md says under "One two"`:                 {"docs/a.md", "One two"},
		"`see docs/a.md, `+\n\t`\"One two\"`":               {"docs/a.md", "One two"},
		"// See docs/a.md,\n\t// \"One two\", for details.": {"docs/a.md", "One two"},
	} {
		if diff := cmp.Diff([]citation{want}, citations(source)); diff != "" {
			t.Errorf("%s:\n%s", source, diff)
		}
	}
	for _, broken := range []citation{{"docs/missing.md", ""}, {"docs/operate/nodes.md", "Missing"}} {
		if broken.problem() == "" {
			t.Errorf("%v is accepted", broken)
		}
	}
}

// TestCitations: messages, comments and the manual's sample output cite pages and headings that exist.
func TestCitations(t *testing.T) {
	pages := map[string]string{}
	for _, page := range manual(t)[1:] {
		if other, taken := pages[filepath.Base(page)]; taken {
			t.Errorf("%s and %s have the same file name", page, other)
		}
		pages[filepath.Base(page)] = page
	}
	for _, c := range releasedCitations {
		moved := citation{pages[filepath.Base(c.Page)], c.Heading}
		if problem := moved.problem(); problem != "" {
			t.Errorf("a release cites %v: %s", c, problem)
		}
	}
	found := 0
	extensions := []string{".go", ".mk", ".sh", ".yaml", ".txt", ".tf", ".hcl", ".md", ".json", ".txtar"}
	sources := []string{"README.md", "cmd", "contributing", "docs", "examples", "internal", "mk", "profiles", "templates", "test/e2e"}
	for _, source := range sources {
		err := filepath.WalkDir(filepath.Join(root, source), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || !slices.Contains(extensions, filepath.Ext(path)) {
				return err
			}
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			for _, match := range bareName.FindAllStringSubmatch(string(text), -1) {
				_, err := os.Stat(filepath.Join(filepath.Dir(path), match[1]))
				if page, isPage := pages[match[1]]; isPage && err != nil {
					t.Errorf("%s cites %s: write %s", path, match[1], page)
				}
			}
			for _, c := range citations(string(text)) {
				if strings.HasSuffix(path, "_test.go") && slices.Contains(releasedCitations, c) {
					continue // the test imitates a release
				}
				found++
				if problem := c.problem(); problem != "" {
					t.Errorf("%s cites %v: %s", path, c, problem)
				}
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 50 {
		t.Errorf("only %d places cite a page", found)
	}
}
