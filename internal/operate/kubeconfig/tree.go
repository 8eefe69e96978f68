package kubeconfig

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
)

// configTree is a kubeconfig as a YAML node tree, which preserves comments, key order and unknown keys.
type configTree struct{ *yaml.Node }

// entryKinds are the kinds of named entries in a kubeconfig.
var entryKinds = []string{"cluster", "user", "context"}

func parseConfigTree(text []byte) (configTree, error) {
	var root yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(bytes.ReplaceAll(decode.ToUTF8(text), []byte("\r\n"), []byte("\n"))))
	if err := decoder.Decode(&root); err != nil && err != io.EOF {
		return configTree{}, errors.New("it is not YAML") // the parser's error could reveal a private key
	}
	var more any
	if err := decoder.Decode(&more); more != nil || (err != nil && err != io.EOF) {
		return configTree{}, errors.New("it has several YAML documents, and kubectl reads only the first")
	}
	if len(root.Content) == 0 || root.Content[0].Tag == "!!null" {
		return parseConfigTree(append(bytes.TrimSpace(commentLines(text)), "\napiVersion: v1\nkind: Config\n"...))
	}
	d := configTree{&root}
	kind := stringAt(root.Content[0], "kind")
	if root.Content[0].Kind != yaml.MappingNode || (kind != "Config" && (kind != "" || mappingValue(root.Content[0], "clusters") == nil)) ||
		slices.ContainsFunc(entryKinds, func(kind string) bool { return d.entryList(kind).Kind != yaml.SequenceNode }) {
		return d, errors.New("it is not a kubeconfig")
	}
	return d, nil
}

// commentLines returns the lines of text that are YAML comments.
func commentLines(text []byte) (comments []byte) {
	for line := range bytes.Lines(decode.ToUTF8(text)) {
		if bytes.HasPrefix(line, []byte("#")) {
			comments = append(comments, line...)
		}
	}
	return comments
}

// mappingValue returns the value of a key in a YAML mapping, or nil.
func mappingValue(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; mapping != nil && mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// stringAt returns the string at a path of keys, or "". Like kubectl, it follows aliases and merge keys.
func stringAt(n *yaml.Node, keys ...string) string {
	for _, key := range keys {
		var merged map[string]yaml.Node
		if n == nil {
			return ""
		} else if own := mappingValue(n, key); own != nil {
			n = own
		} else if n.Decode(&merged) == nil {
			n = new(merged[key])
		} else {
			return ""
		}
	}
	if n.Alias != nil {
		return n.Alias.Value
	}
	if n.Tag == "!!null" {
		return ""
	}
	return n.Value
}

// ensureMappingValue returns the value of a key in a YAML mapping. It adds a missing key with a null value.
func ensureMappingValue(mapping *yaml.Node, key string) *yaml.Node {
	if mappingValue(mapping, key) == nil {
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{Kind: yaml.ScalarNode,
			Tag: "!!null"})
	}
	return mappingValue(mapping, key)
}

// ensureOwnMapping converts a node into a mapping that is safe to edit. An alias becomes a mapping with a merge key,
// so that edits do not change the alias target.
func ensureOwnMapping(n *yaml.Node) *yaml.Node {
	if was := *n; was.Kind == yaml.AliasNode {
		*n = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: "<<"}, &was}}
	} else if was.Kind != yaml.MappingNode {
		*n = yaml.Node{Kind: yaml.MappingNode}
	}
	return n
}

// setString sets a key of a mapping to a string, and preserves the value's anchor and comments. An empty string
// removes the key.
func setString(mapping *yaml.Node, key, text string) {
	if text != "" {
		n := ensureMappingValue(mapping, key)
		n.Kind = yaml.ScalarNode
		n.Tag = "!!str"
		n.Value = text
		n.Alias = nil
		n.Content = nil
	} else if i := slices.Index(mapping.Content, mappingValue(mapping, key)); i > 0 {
		mapping.Content = slices.Delete(mapping.Content, i-1, i+1)
	}
}

// entryList returns the list of clusters, users or contexts. It replaces null, which kubectl writes for an empty list,
// with an empty sequence.
func (d configTree) entryList(kind string) *yaml.Node {
	list := ensureMappingValue(d.Content[0], kind+"s")
	if list.Tag == "!!null" || (list.Kind == yaml.SequenceNode && len(list.Content) == 0) {
		*list = yaml.Node{Kind: yaml.SequenceNode}
	}
	return list
}

func (d configTree) findEntry(kind, name string) *yaml.Node {
	for _, item := range d.entryList(kind).Content {
		if stringAt(item, "name") == name {
			return item
		}
	}
	return nil
}

// entryNames returns the names of all clusters, users and contexts, sorted and without duplicates.
func (d configTree) entryNames() (names []string) {
	for _, kind := range entryKinds {
		for _, item := range d.entryList(kind).Content {
			names = append(names, stringAt(item, "name"))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (d configTree) encode() ([]byte, error) {
	untagMergeKeys(d.Node)
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(d.Node), encoder.Close())
	return text.Bytes(), err
}

// untagMergeKeys prevents the encoder from writing "!!merge <<" instead of "<<".
func untagMergeKeys(n *yaml.Node) {
	if n.Tag == "!!merge" {
		n.Tag = ""
	}
	for _, below := range n.Content {
		untagMergeKeys(below)
	}
}
