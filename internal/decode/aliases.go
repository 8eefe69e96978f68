package decode

import (
	"cmp"
	"fmt"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// The most values that a file may have with its aliases expanded. A manifest may have one more for each of its bytes,
// so only aliases can exceed its limit.
const (
	mostValues        = 1_000_000
	mostSnippetValues = 200_000
)

// mostAliasBytes is how much text aliases may add to a file.
const mostAliasBytes = 16 << 20

// aliasBudget bounds the expansion of YAML aliases. All documents of a file share one.
type aliasBudget struct {
	mostValues, mostBytes int
	values, bytes         int
}

func newAliasBudget(file []byte, mostValues int) *aliasBudget {
	return &aliasBudget{mostValues: mostValues, mostBytes: len(file) + mostAliasBytes}
}

func manifestBudget(file []byte) *aliasBudget { return newAliasBudget(file, len(file)+mostValues) }

// spend counts a document as if its aliases were expanded, and allocates nothing. It returns nil if the count, the size
// and the depth are within the limits. Readers can then follow the document's aliases without checks of their own.
func (b *aliasBudget) spend(document *yaml.Node) *problem.Problem { return b.walk(document, nil, 0) }

// walk reports a problem at the outermost alias, if n is reached through one. n is inside of depth lists and mappings.
func (b *aliasBudget) walk(n, alias *yaml.Node, depth int) *problem.Problem {
	if n.Kind == yaml.AliasNode {
		return b.walk(n.Alias, cmp.Or(alias, n), depth)
	}
	if n.Kind == yaml.SequenceNode || n.Kind == yaml.MappingNode {
		depth++
	}
	b.values++
	b.bytes += len(n.Value)
	if message, instead := b.excess(depth); message != "" {
		return &problem.Problem{At: place(cmp.Or(alias, n), ""), Message: message, Instead: instead}
	}
	for _, inner := range n.Content {
		if p := b.walk(inner, alias, depth); p != nil {
			return p
		}
	}
	return nil
}

func (b *aliasBudget) excess(depth int) (message, instead string) {
	switch {
	case depth > MaxDepth:
		return fmt.Sprintf("this alias is recursive, or nests lists and mappings more than %d levels deep", MaxDepth),
			"use fewer aliases inside anchors"
	case b.values > b.mostValues:
		return fmt.Sprintf("with its aliases expanded, the file has more than %d values", b.mostValues),
			"use fewer aliases inside anchors, or split the file"
	case b.bytes > b.mostBytes:
		return fmt.Sprintf("aliases add more than %d MiB to this file", mostAliasBytes>>20), "use fewer aliases of large values"
	}
	return "", ""
}
