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

// editor changes a file's text, which keeps people's comments and layout. It makes the same change in the tree, and
// compares the two.
type editor struct {
	text string
	root *yaml.Node
}

var errNoPlace = errors.New("gen finds no safe place for it")

func edit(data []byte, change func(*editor) bool) ([]byte, error) {
	var document yaml.Node
	if yaml.Unmarshal(data, &document) != nil || len(document.Content) == 0 { // the error may quote a secret
		return nil, errors.New("the file has errors")
	}
	e := &editor{text: string(data), root: document.Content[0]}
	var want, got any
	if !change(e) || e.root.Decode(&want) != nil || yaml.Unmarshal([]byte(e.text), &got) != nil || !reflect.DeepEqual(want, got) {
		return nil, errNoPlace
	}
	return []byte(e.text), nil
}

// SetBelow returns a file with a text below some keys, and adds the mappings on the way. If the last mapping has one of
// the keys in replaced, the new entry takes its place.
func SetBelow(data []byte, keys []string, text string, replaced []string) ([]byte, error) {
	return edit(data, func(e *editor) bool {
		mapping := e.root
		itsKey := e.root
		for len(keys) > 1 && pairOf(mapping, keys[0]) != nil {
			itsKey = pairOf(mapping, keys[0])[0]
			mapping = pairOf(mapping, keys[0])[1]
			keys = keys[1:]
		}
		for _, old := range replaced {
			if pair := pairOf(mapping, old); pair != nil {
				return e.replace(pair[1], textNode(text)) && e.replace(pair[0], textNode(keys[0]))
			}
		}
		value := textNode(text)
		for _, key := range slices.Backward(keys[1:]) {
			value = &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{textNode(key), value}}
		}
		if mapping.Tag == "!!null" { // as after removing the last entry
			e.insertLines(e.start(itsKey), e.block(itsKey.Column+1, keys[0], value))
			*mapping = yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{textNode(keys[0]), value}}
			return true
		}
		return e.add(mapping, keys[0], value)
	})
}

// SetNextTo returns a file in which the part at a path has two entries, each a key and a text. The text of the first has
// to be there already: alone, or under any key.
func SetNextTo(data []byte, path string, first, second [2]string) ([]byte, error) {
	return edit(data, func(e *editor) bool {
		part := nodeAt(e.root, "", path)
		if part == nil {
			return false
		}
		if part.Value == first[1] {
			return e.replace(part, &yaml.Node{Kind: yaml.MappingNode,
				Content: []*yaml.Node{textNode(first[0]), textNode(first[1]), textNode(second[0]), textNode(second[1])}})
		}
		i := slices.IndexFunc(part.Content, func(n *yaml.Node) bool { return n.Value == first[1] })
		if i%2 != 1 || !e.addAfter(part, part.Content[i], second[0], textNode(second[1])) {
			return false
		}
		return part.Content[i-1].Value == first[0] || e.replace(part.Content[i-1], textNode(first[0]))
	})
}

func nodeAt(n *yaml.Node, path, wanted string) *yaml.Node {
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
		if found := nodeAt(inner, below, wanted); found != nil {
			return found
		}
	}
	return nil
}

func textNode(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// start returns the offset of a node. Only text after the node may have been changed.
func (e *editor) start(n *yaml.Node) int {
	rest := strings.TrimPrefix(e.text, byteOrderMark)
	for range n.Line - 1 {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	letters := []rune(rest)
	return len(e.text) - len(string(letters[min(n.Column-1, len(letters)):]))
}

// end returns the offset after a scalar, unless that is written with escapes or in several lines.
func (e *editor) end(n *yaml.Node) (offset int, found bool) {
	_, rest, found := strings.Cut(e.text[e.start(n):], n.Value)
	return len(e.text) - len(strings.TrimLeft(rest, `"'`)), found && n.Kind == yaml.ScalarNode
}

func (e *editor) replace(scalar, with *yaml.Node) bool {
	end, found := e.end(scalar)
	e.text = e.text[:e.start(scalar)] + e.flow(with) + e.text[end:]
	*scalar = *with
	return found
}

// add writes an entry at the end of a block, or after the brace that opens a mapping.
func (e *editor) add(mapping *yaml.Node, key string, value *yaml.Node) bool {
	if mapping.Kind != yaml.MappingNode {
		return false
	}
	if mapping.Style == yaml.FlowStyle {
		entry := e.flow(textNode(key)) + ": " + e.flow(value)
		if len(mapping.Content) > 0 {
			entry += ", "
		}
		e.insert(e.start(mapping)+1, entry)
	} else {
		e.insertLines(e.lastLine(mapping), e.block(mapping.Column-1, key, value))
	}
	mapping.Content = append(mapping.Content, textNode(key), value)
	return true
}

// addAfter writes an entry after a scalar value of a mapping.
func (e *editor) addAfter(mapping, scalar *yaml.Node, key string, value *yaml.Node) bool {
	end, found := e.end(scalar)
	if mapping.Style == yaml.FlowStyle {
		e.insert(end, ", "+e.flow(textNode(key))+": "+e.flow(value))
	} else {
		e.insertLines(end, e.block(mapping.Column-1, key, value))
	}
	mapping.Content = append(mapping.Content, textNode(key), value)
	return found
}

// lastLine returns an offset in the last line of a block, before the comments and empty lines that follow it.
func (e *editor) lastLine(block *yaml.Node) int {
	last := e.start(block)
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

func (e *editor) insert(offset int, text string) {
	offset = min(offset, len(e.text))
	e.text = e.text[:offset] + text + e.text[offset:]
}

// insertLines writes after the line that has an offset.
func (e *editor) insertLines(offset int, lines []string) {
	lineEnd := "\n"
	if strings.Contains(e.text, "\r\n") {
		lineEnd = "\r\n"
	}
	e.insert(offset+strings.IndexAny(e.text[offset:]+"\n", "\r\n"), lineEnd+strings.Join(lines, lineEnd))
}

func (e *editor) block(indent int, key string, value *yaml.Node) []string {
	line := strings.Repeat(" ", indent) + e.flow(textNode(key)) + ":"
	if value.Kind == yaml.ScalarNode {
		return []string{line + " " + e.flow(value)}
	}
	return append([]string{line}, e.block(indent+2, value.Content[0].Value, value.Content[1])...)
}

// flow leaves out the quotes only of a word that is no number. A file in JSON stays JSON.
func (e *editor) flow(n *yaml.Node) string {
	if n.Kind == yaml.MappingNode {
		var entries []string
		for pair := range slices.Chunk(n.Content, 2) {
			entries = append(entries, e.flow(pair[0])+": "+e.flow(pair[1]))
		}
		return "{" + strings.Join(entries, ", ") + "}"
	}
	if e.root.Style == yaml.FlowStyle || strings.Trim(n.Value, plainLetters) != "" || strings.Trim(n.Value, "0123456789be") == "" {
		return strconv.Quote(n.Value)
	}
	return n.Value
}
