package decode

import (
	"iter"
	"slices"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// ParseExternal parses YAML in another tool's format, such as cloud-config or Butane. The returned tree has no
// comments, aliases, merge keys or duplicate keys. Scalars keep their quoting style, because the other tool decides
// what yes and 0644 mean. The result is nil after an error.
func ParseExternal(data []byte, advice Advice, problems *problem.List) *yaml.Node {
	d := &decoder{problems: problems, advice: advice}
	root := d.parse(data)
	if root == nil {
		return nil
	}
	if p := newAliasBudget(data, maxExpandedSnippetValues).countDocument(root); p != nil {
		problems.Add(*p)
		return nil
	}
	expanded := aliasExpander{problems}.expandNode(root)
	if problems.Failed() {
		return nil
	}
	return expanded
}

type aliasExpander struct{ problems *problem.List }

func (e aliasExpander) expandNode(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	out := &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Line: n.Line, Column: n.Column}
	for _, inner := range n.Content {
		out.Content = append(out.Content, e.expandNode(inner))
	}
	if n.Kind == yaml.MappingNode {
		out.Content = e.resolveMergeKeys(out)
	}
	return out
}

// resolveMergeKeys returns the keys and values of a mapping, followed by the entries that it inherits through the
// merge key <<.
func (e aliasExpander) resolveMergeKeys(mapping *yaml.Node) (all []*yaml.Node) {
	index := map[string]int{}
	var parents []*yaml.Node
	for key, value := range MappingEntries(mapping) {
		switch i, twice := index[key.Value]; {
		case key.Kind != yaml.ScalarNode:
			e.problems.Errorf(place(key, ""), "put a text with braces in quotes", "a key has to be a string, not %s", describe(key))
		case key.Tag == "!!merge" && value.Kind == yaml.SequenceNode:
			parents = append(parents, value.Content...)
		case key.Tag == "!!merge":
			parents = append(parents, value)
		case twice:
			e.problems.Warnf(place(all[i], ""), "merge both values under one key", "this has no effect, because the key is repeated later")
			all[i], all[i+1] = key, value
		default:
			index[key.Value] = len(all)
			all = append(all, key, value)
		}
	}
	for _, parent := range parents {
		if parent.Kind != yaml.MappingNode {
			e.problems.Errorf(place(parent, ""), "let << name a mapping", noMapping, describe(parent))
		}
		for key, value := range MappingEntries(parent) {
			if _, own := index[key.Value]; !own {
				index[key.Value] = len(all)
				all = append(all, key, value)
			}
		}
	}
	return all
}

// MappingEntries iterates over the keys and values of a mapping node. It yields nothing for other nodes.
func MappingEntries(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		if n.Kind != yaml.MappingNode {
			return
		}
		for pair := range slices.Chunk(n.Content, 2) {
			if !yield(pair[0], pair[1]) {
				return
			}
		}
	}
}

// LookupNode returns the node at the given path of keys, or a zero node if the path does not exist.
func LookupNode(n *yaml.Node, keys ...string) *yaml.Node {
	if len(keys) == 0 {
		return n
	}
	for key, value := range MappingEntries(n) {
		if key.Value == keys[0] {
			return LookupNode(value, keys[1:]...)
		}
	}
	return &yaml.Node{}
}
