package decode

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"
)

// yamlEditor edits a YAML file as text, which preserves the user's comments and layout. It applies each change to the
// parsed tree too, so that editYAML can verify the edited text.
type yamlEditor struct {
	text string
	root *yaml.Node
}

var errNoSafeEdit = errors.New("gen finds no safe place for it")

func editYAML(data []byte, change func(*yamlEditor) bool) ([]byte, error) {
	var document yaml.Node
	// The parser's error is dropped because it may quote a secret.
	if yaml.Unmarshal(data, &document) != nil || len(document.Content) == 0 {
		return nil, errors.New("the file has errors")
	}
	e := &yamlEditor{text: string(data), root: document.Content[0]}
	var want, got any
	if !change(e) || e.root.Decode(&want) != nil || yaml.Unmarshal([]byte(e.text), &got) != nil || !reflect.DeepEqual(want, got) {
		return nil, errNoSafeEdit
	}
	return []byte(e.text), nil
}

// SetNestedString returns the YAML file with the value at the path keys set to text. Missing parent mappings are
// created. If the innermost mapping has a key listed in replaced, the new entry replaces that entry.
func SetNestedString(data []byte, keys []string, text string, replaced []string) ([]byte, error) {
	return editYAML(data, func(e *yamlEditor) bool {
		mapping := e.root
		itsKey := e.root
		for len(keys) > 1 && findKeyValuePair(mapping, keys[0]) != nil {
			itsKey = findKeyValuePair(mapping, keys[0])[0]
			mapping = findKeyValuePair(mapping, keys[0])[1]
			keys = keys[1:]
		}
		for _, old := range replaced {
			if pair := findKeyValuePair(mapping, old); pair != nil {
				return e.replaceScalar(pair[1], newStringNode(text)) && e.replaceScalar(pair[0], newStringNode(keys[0]))
			}
		}
		value := newStringNode(text)
		for _, key := range slices.Backward(keys[1:]) {
			value = &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{newStringNode(key), value}}
		}
		if mapping.Tag == "!!null" { // The key has no value, for example because its last entry was removed.
			e.insertLines(e.startOffset(itsKey), e.formatBlock(itsKey.Column+1, keys[0], value))
			*mapping = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{newStringNode(keys[0]), value}}
			return true
		}
		return e.addEntry(mapping, keys[0], value)
	})
}

// AddSiblingEntry returns the YAML file with the key-value pair second added next to the pair first, in the node at
// path. The value of first must already exist, either as the node itself or under any key of the node.
func AddSiblingEntry(data []byte, path string, first, second [2]string) ([]byte, error) {
	return editYAML(data, func(e *yamlEditor) bool {
		part := findNodeByPath(e.root, "", path)
		if part == nil {
			return false
		}
		if part.Value == first[1] {
			return e.replaceScalar(part, &yaml.Node{Kind: yaml.MappingNode,
				Content: []*yaml.Node{newStringNode(first[0]), newStringNode(first[1]), newStringNode(second[0]),
					newStringNode(second[1])}})
		}
		i := slices.IndexFunc(part.Content, func(n *yaml.Node) bool { return n.Value == first[1] })
		if i%2 != 1 || !e.addEntryAfter(part, part.Content[i], second[0], newStringNode(second[1])) {
			return false
		}
		return part.Content[i-1].Value == first[0] || e.replaceScalar(part.Content[i-1], newStringNode(first[0]))
	})
}

func findNodeByPath(n *yaml.Node, path, wanted string) *yaml.Node {
	if path == wanted {
		return n
	}
	for i, inner := range n.Content {
		below := fmt.Sprintf("%s[%d]", path, i)
		if n.Kind == yaml.MappingNode {
			if i%2 == 0 {
				continue
			}
			below = JoinPath(path, n.Content[i-1].Value)
		}
		if found := findNodeByPath(inner, below, wanted); found != nil {
			return found
		}
	}
	return nil
}

func newStringNode(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// startOffset returns the byte offset at which a node starts. It is only correct if the text before the node has not
// been edited.
func (e *yamlEditor) startOffset(n *yaml.Node) int {
	rest := strings.TrimPrefix(e.text, byteOrderMark)
	for range n.Line - 1 {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	letters := []rune(rest)
	return len(e.text) - len(string(letters[min(n.Column-1, len(letters)):]))
}

// endOffset returns the byte offset after a scalar. found is false if the scalar has escapes or spans several lines.
func (e *yamlEditor) endOffset(n *yaml.Node) (offset int, found bool) {
	_, rest, found := strings.Cut(e.text[e.startOffset(n):], n.Value)
	return len(e.text) - len(strings.TrimLeft(rest, `"'`)), found && n.Kind == yaml.ScalarNode
}

func (e *yamlEditor) replaceScalar(scalar, with *yaml.Node) bool {
	end, found := e.endOffset(scalar)
	e.text = e.text[:e.startOffset(scalar)] + e.formatFlow(with) + e.text[end:]
	*scalar = *with
	return found
}

// addEntry adds a key and value at the end of a block mapping, or after the opening brace of a flow mapping.
func (e *yamlEditor) addEntry(mapping *yaml.Node, key string, value *yaml.Node) bool {
	if mapping.Kind != yaml.MappingNode {
		return false
	}
	if mapping.Style == yaml.FlowStyle {
		entry := e.formatFlow(newStringNode(key)) + ": " + e.formatFlow(value)
		if len(mapping.Content) > 0 {
			entry += ", "
		}
		e.insertText(e.startOffset(mapping)+1, entry)
	} else {
		e.insertLines(e.lastLineOffset(mapping), e.formatBlock(mapping.Column-1, key, value))
	}
	mapping.Content = append(mapping.Content, newStringNode(key), value)
	return true
}

// addEntryAfter adds a key and value to a mapping, directly after the given scalar value.
func (e *yamlEditor) addEntryAfter(mapping, scalar *yaml.Node, key string, value *yaml.Node) bool {
	end, found := e.endOffset(scalar)
	if mapping.Style == yaml.FlowStyle {
		e.insertText(end, ", "+e.formatFlow(newStringNode(key))+": "+e.formatFlow(value))
	} else {
		e.insertLines(end, e.formatBlock(mapping.Column-1, key, value))
	}
	mapping.Content = append(mapping.Content, newStringNode(key), value)
	return found
}

// lastLineOffset returns a byte offset in the last line of a block, ignoring trailing comments and empty lines.
func (e *yamlEditor) lastLineOffset(block *yaml.Node) int {
	last := e.startOffset(block)
	_, rest, _ := strings.Cut(e.text[last:], "\n")
	offset := len(e.text) - len(rest)
	for line := range strings.Lines(rest) {
		column := len(line) - len(strings.TrimLeft(line, " ")) + 1
		switch text := strings.TrimSpace(line); {
		case text == "" || (text[0] == '#' && column <= block.Column):
		case column < block.Column:
			return last
		default:
			last = offset
		}
		offset += len(line)
	}
	return last
}

func (e *yamlEditor) insertText(offset int, text string) {
	offset = min(offset, len(e.text))
	e.text = e.text[:offset] + text + e.text[offset:]
}

// insertLines inserts lines after the line that contains offset.
func (e *yamlEditor) insertLines(offset int, lines []string) {
	lineEnd := "\n"
	if strings.Contains(e.text, "\r\n") {
		lineEnd = "\r\n"
	}
	e.insertText(offset+strings.IndexAny(e.text[offset:]+"\n", "\r\n"), lineEnd+strings.Join(lines, lineEnd))
}

func (e *yamlEditor) formatBlock(indent int, key string, value *yaml.Node) []string {
	line := strings.Repeat(" ", indent) + e.formatFlow(newStringNode(key)) + ":"
	if value.Kind == yaml.ScalarNode {
		return []string{line + " " + e.formatFlow(value)}
	}
	return append([]string{line}, e.formatBlock(indent+2, value.Content[0].Value, value.Content[1])...)
}

// formatFlow formats a node in flow style. Strings are quoted, except for plain words that cannot be read as numbers.
// In a JSON file all strings are quoted, so the file stays valid JSON.
func (e *yamlEditor) formatFlow(n *yaml.Node) string {
	if n.Kind == yaml.MappingNode {
		var entries []string
		for pair := range slices.Chunk(n.Content, 2) {
			entries = append(entries, e.formatFlow(pair[0])+": "+e.formatFlow(pair[1]))
		}
		return "{" + strings.Join(entries, ", ") + "}"
	}
	if e.root.Style == yaml.FlowStyle || strings.Trim(n.Value, plainLetters) != "" || strings.Trim(n.Value, "0123456789be") == "" {
		return strconv.Quote(n.Value)
	}
	return n.Value
}
