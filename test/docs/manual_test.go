package docs

import (
	"slices"
	"strings"
	"testing"
)

// TestReadmeLeadsEverywhere: the README's table has every page.
func TestReadmeLeadsEverywhere(t *testing.T) {
	_, table, _ := strings.Cut(read(t, "README.md"), "\n## Documentation\n")
	for _, page := range slices.DeleteFunc(manual(t), func(page string) bool { return page == "README.md" }) {
		if !strings.Contains(table, "]("+page+")") {
			t.Errorf("the README's table lacks %s", page)
		}
	}
}
