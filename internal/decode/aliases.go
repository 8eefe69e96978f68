package decode

import (
	"cmp"
	"fmt"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// Limits on the number of values in a file after its YAML aliases are expanded. The limit for a manifest grows by one
// value per byte of the file, so only aliases can exceed it.
const (
	maxExpandedValues        = 1_000_000
	maxExpandedSnippetValues = 200_000
)

// maxAliasBytes limits how many bytes the expansion of YAML aliases may add to a file.
const maxAliasBytes = 16 << 20

// aliasBudget limits the expansion of YAML aliases. All YAML documents in a file share one budget.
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

// countDocument counts the values and bytes of a YAML document as if its aliases were expanded, without allocating
// memory. It returns nil if the count, size and depth are within the limits. The caller can then follow the aliases
// without further checks.
func (b *aliasBudget) countDocument(document *yaml.Node) *problem.Problem {
	return b.countNode(document, nil, 0)
}

// countNode adds n and its children to the totals. depth is the nesting depth of n. If n is reached through aliases,
// an exceeded limit is reported at the outermost alias.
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
