package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

func TestNavigationListsEveryPage(t *testing.T) {
	_, navigation, _ := strings.Cut(read(t, "mkdocs.yml"), "\nnav:\n")
	for _, page := range manual(t) {
		name, inDocs := strings.CutPrefix(page, "docs/")
		if inDocs && name != "README.md" && name != "release-archive.md" && !strings.Contains(navigation, " "+name+"\n") {
			t.Errorf("add %s to nav in mkdocs.yml", name)
		}
	}
}

func TestEachSectionHasOneDirectory(t *testing.T) {
	_, navigation, _ := strings.Cut(read(t, "mkdocs.yml"), "\nnav:")
	sections := strings.Split(navigation, "\n  - ")[1:]
	if len(sections) == 0 {
		t.Fatal("mkdocs.yml has no sections")
	}
	for _, section := range sections {
		title, entries, _ := strings.Cut(section, ":")
		directory := strings.ToLower(strings.Fields(title)[0]) + "/"
		for word := range strings.FieldsSeq(entries) {
			if strings.HasSuffix(word, ".md") && !strings.HasPrefix(word, directory) && word != "index.md" && word != "release-notes.md" {
				t.Errorf("move %s to docs/%s", word, directory)
			}
		}
	}
}

var yamlBlock = regexp.MustCompile("(?ms)^ *```yaml\n(.*?)^ *```$")

func TestYAMLExamplesUseBlockStyle(t *testing.T) {
	for _, page := range manual(t) {
		for _, block := range yamlBlock.FindAllStringSubmatch(read(t, page), -1) {
			for _, document := range strings.Split(block[1], "\n---\n") {
				var node yaml.Node
				if err := yaml.Unmarshal([]byte(document), &node); err != nil {
					t.Errorf("%s: %v in:\n%s", page, err, document)
				} else if hasFlowMapping(&node) {
					t.Errorf("%s: write this example without braces:\n%s", page, document)
				}
			}
		}
	}
}

func hasFlowMapping(node *yaml.Node) bool {
	if node.Kind == yaml.MappingNode && node.Style == yaml.FlowStyle && len(node.Content) > 0 {
		return true
	}
	return slices.ContainsFunc(node.Content, hasFlowMapping)
}
