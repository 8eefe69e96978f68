package kubeconfig

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
)

// document is a kubeconfig as a tree, which keeps comments, order and keys that are unknown here.
type document struct{ *yaml.Node }

// kinds are what a kubeconfig has lists of.
var kinds = []string{"cluster", "user", "context"}

func parse(text []byte) (document, error) {
	var root yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(bytes.ReplaceAll(decode.ToUTF8(text), []byte("\r\n"), []byte("\n"))))
	if err := decoder.Decode(&root); err != nil && err != io.EOF {
		return document{}, errors.New("it is not YAML") // the parser's error may quote a key
	}
	var more any
	if err := decoder.Decode(&more); more != nil || (err != nil && err != io.EOF) {
		return document{}, errors.New("it has several YAML documents, and kubectl reads only the first")
	}
	if len(root.Content) == 0 || root.Content[0].Tag == "!!null" {
		return parse(append(bytes.TrimSpace(commentsOf(text)), "\napiVersion: v1\nkind: Config\n"...))
	}
	d := document{&root}
	kind := textAt(root.Content[0], "kind")
	if root.Content[0].Kind != yaml.MappingNode || (kind != "Config" && (kind != "" || child(root.Content[0], "clusters") == nil)) ||
		slices.ContainsFunc(kinds, func(kind string) bool { return d.list(kind).Kind != yaml.SequenceNode }) {
		return d, errors.New("it is not a kubeconfig")
	}
	return d, nil
}

// commentsOf returns the lines of a text that are comments.
func commentsOf(text []byte) (comments []byte) {
	for line := range bytes.Lines(decode.ToUTF8(text)) {
		if bytes.HasPrefix(line, []byte("#")) {
			comments = append(comments, line...)
		}
	}
	return comments
}

// child returns the value of a key of a mapping, or nil.
func child(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; mapping != nil && mapping.Kind == yaml.MappingNode && i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// textAt returns the text below some keys, or "". Like kubectl, it follows aliases and merge keys.
func textAt(n *yaml.Node, keys ...string) string {
	for _, key := range keys {
		var merged map[string]yaml.Node
		if n == nil {
			return ""
		} else if own := child(n, key); own != nil {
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

// valueOf returns the value of a key of a mapping. A key that is missing is added, with null.
func valueOf(mapping *yaml.Node, key string) *yaml.Node {
	if child(mapping, key) == nil {
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, &yaml.Node{Kind: yaml.ScalarNode,
			Tag: "!!null"})
	}
	return child(mapping, key)
}

// editable makes a node a mapping of its own. An alias becomes a merge key, so that what it refers to does not change.
func editable(n *yaml.Node) *yaml.Node {
	if was := *n; was.Kind == yaml.AliasNode {
		*n = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: "<<"}, &was}}
	} else if was.Kind != yaml.MappingNode {
		*n = yaml.Node{Kind: yaml.MappingNode}
	}
	return n
}

// set gives a key of a mapping a text, and keeps its anchor and comments. An empty text removes the key.
func set(mapping *yaml.Node, key, text string) {
	if text != "" {
		n := valueOf(mapping, key)
		n.Kind = yaml.ScalarNode
		n.Tag = "!!str"
		n.Value = text
		n.Alias = nil
		n.Content = nil
	} else if i := slices.Index(mapping.Content, child(mapping, key)); i > 0 {
		mapping.Content = slices.Delete(mapping.Content, i-1, i+1)
	}
}

// list returns the list of a kind. kubectl writes null for an empty one.
func (d document) list(kind string) *yaml.Node {
	list := valueOf(d.Content[0], kind+"s")
	if list.Tag == "!!null" || (list.Kind == yaml.SequenceNode && len(list.Content) == 0) {
		*list = yaml.Node{Kind: yaml.SequenceNode}
	}
	return list
}

func (d document) find(kind, name string) *yaml.Node {
	for _, item := range d.list(kind).Content {
		if textAt(item, "name") == name {
			return item
		}
	}
	return nil
}

// names returns the names of all clusters, users and contexts, each once.
func (d document) names() (names []string) {
	for _, kind := range kinds {
		for _, item := range d.list(kind).Content {
			names = append(names, textAt(item, "name"))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (d document) text() ([]byte, error) {
	untagMergeKeys(d.Node)
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(d.Node), encoder.Close())
	return text.Bytes(), err
}

// untagMergeKeys keeps the encoder from writing "!!merge <<" for "<<".
func untagMergeKeys(n *yaml.Node) {
	if n.Tag == "!!merge" {
		n.Tag = ""
	}
	for _, below := range n.Content {
		untagMergeKeys(below)
	}
}
