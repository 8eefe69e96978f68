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
	maxExpandedValues        = 1_000_000
	maxExpandedSnippetValues = 200_000
)

// maxAliasBytes is how much text aliases may add to a file.
const maxAliasBytes = 16 << 20

// aliasBudget bounds the expansion of YAML aliases. All documents of a file share one.
type aliasBudget struct {
	maxValues, maxBytes int
	values, bytes       int
}

func newAliasBudget(file []byte, maxValues int) *aliasBudget {
	return &aliasBudget{maxValues: maxValues, maxBytes: len(file) + maxAliasBytes}
}

func newManifestAliasBudget(file []byte) *aliasBudget {
	return newAliasBudget(file, len(file)+maxExpandedValues)
}

// countDocument counts a document as if its aliases were expanded, and allocates nothing. It returns nil if the count, the size
// and the depth are within the limits. Readers can then follow the document's aliases without checks of their own.
func (b *aliasBudget) countDocument(document *yaml.Node) *problem.Problem {
	return b.countNode(document, nil, 0)
}

// countNode reports a problem at the outermost alias, if n is reached through one. n is inside of depth lists and mappings.
func (b *aliasBudget) countNode(n, alias *yaml.Node, depth int) *problem.Problem {
	if n.Kind == yaml.AliasNode {
		return b.countNode(n.Alias, cmp.Or(alias, n), depth)
	}
	if n.Kind == yaml.SequenceNode || n.Kind == yaml.MappingNode {
		depth++
	}
	b.values++
	b.bytes += len(n.Value)
	if message, instead := b.exceededLimit(depth); message != "" {
		return &problem.Problem{At: place(cmp.Or(alias, n), ""), Message: message, Instead: instead}
	}
	for _, inner := range n.Content {
		if p := b.countNode(inner, alias, depth); p != nil {
			return p
		}
	}
	return nil
}

func (b *aliasBudget) exceededLimit(depth int) (message, instead string) {
	switch {
	case depth > MaxDepth:
		return fmt.Sprintf("this alias is recursive, or nests lists and mappings more than %d levels deep", MaxDepth),
			"use fewer aliases inside anchors"
	case b.values > b.maxValues:
		return fmt.Sprintf("with its aliases expanded, the file has more than %d values", b.maxValues),
			"use fewer aliases inside anchors, or split the file"
	case b.bytes > b.maxBytes:
		return fmt.Sprintf("aliases add more than %d MiB to this file", maxAliasBytes>>20), "use fewer aliases of large values"
	}
	return "", ""
}
