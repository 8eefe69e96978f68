package decode

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/encryption"
	"muster/internal/base/problem"
)

// HelmValues reads a file of values as Helm does: YAML 1.1 with anchors, whose documents are merged, and in which the
// last of two equal keys counts. Source: LoadValues in Helm 4.2. The problem is nil for a good file.
func HelmValues(data []byte) (map[string]any, *problem.Problem) {
	data = bytes.TrimPrefix(UTF8(data), []byte(byteOrderMark))
	if format, encrypted := encryption.Detect(data); encrypted {
		return nil, new(encryptedFile(format, ""))
	}
	values := map[string]any{}
	r := valuesReader{aliases: newAliasBudget(data, mostValues)}
	line := 0 // lines before the document
	for _, document := range documents(data) {
		read := r.document(document)
		if r.mistake != nil {
			r.mistake.Line += line
			return nil, r.mistake
		}
		values = MergeValues(values, read)
		line += bytes.Count(document, []byte("\n"))
	}
	return values, nil
}

// MergeValues merges as Helm does. Unlike Patch it keeps a null, which removes a chart's default.
func MergeValues(earlier, later map[string]any) map[string]any {
	merged := map[string]any{}
	maps.Copy(merged, earlier)
	for key, value := range later {
		if inner, isMapping := value.(map[string]any); isMapping {
			before, _ := merged[key].(map[string]any)
			value = MergeValues(before, inner)
		}
		merged[key] = value
	}
	return merged
}

// valuesReader keeps the first mistake.
type valuesReader struct {
	aliases *aliasBudget
	mistake *problem.Problem
}

func (r *valuesReader) fail(n *yaml.Node, what, instead string) {
	if r.mistake == nil {
		r.mistake = &problem.Problem{At: place(n, ""), Message: what, Instead: instead}
	}
}

func (r *valuesReader) document(text []byte) map[string]any {
	const foreign = "use a file that helm install --values accepts"
	root, p := parseDocument(text, foreign, r.aliases)
	switch {
	case root == nil:
		if at, what, instead := badCharacter(text); what != "" {
			p = problem.Problem{At: at, Message: what, Instead: instead}
		}
		r.mistake = &p
	case len(root.Content) == 0 || root.Content[0].Tag == "!!null": // it has comments at most
	case root.Content[0].Kind != yaml.MappingNode:
		r.fail(root.Content[0], "the values of a chart are a mapping", foreign)
	default:
		return r.mapping(root.Content[0])
	}
	return nil
}

func (r *valuesReader) value(n *yaml.Node) any {
	switch n.Kind {
	case yaml.AliasNode:
		return r.value(n.Alias)
	case yaml.MappingNode:
		return r.mapping(n)
	case yaml.SequenceNode:
		items := make([]any, len(n.Content))
		for i, item := range n.Content {
			items[i] = r.value(item)
		}
		return items
	}
	return r.scalar(n)
}

func (r *valuesReader) mapping(n *yaml.Node) map[string]any {
	all := map[string]any{}
	for pair := range slices.Chunk(n.Content, 2) {
		if pair[0].Tag == "!!merge" {
			r.mergeInto(all, pair[1])
			continue
		}
		switch key := r.value(pair[0]).(type) {
		case nil, []any, map[string]any:
			r.fail(pair[0], "this cannot be a key", "put it in quotes; gen fills in no templates such as {{ ... }}")
		default:
			all[fmt.Sprint(key)] = r.value(pair[1])
		}
	}
	return all
}

// mergeInto reads the value of the key <<. For Helm it also replaces the keys before it.
func (r *valuesReader) mergeInto(all map[string]any, n *yaml.Node) {
	sources := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		sources = n.Content
	}
	for _, source := range slices.Backward(sources) {
		keys, isMapping := r.value(source).(map[string]any)
		if !isMapping {
			r.fail(source, "only mappings can be merged with <<", "use the alias of a mapping")
		}
		maps.Copy(all, keys)
	}
}

// The booleans that only YAML 1.1 has.
var (
	oldTrue  = strings.Fields("y Y yes Yes YES on On ON")
	oldFalse = strings.Fields("n N no No NO off Off OFF")
)

func (r *valuesReader) scalar(n *yaml.Node) any {
	mayBeBoolean := n.Style == 0 || n.Tag == "!!bool"
	switch {
	case mayBeBoolean && slices.Contains(oldTrue, n.Value):
		return true
	case mayBeBoolean && slices.Contains(oldFalse, n.Value):
		return false
	case n.Tag == "!!timestamp":
		return n.Value
	}
	var value any
	if n.Decode(&value) != nil { // the error quotes the value
		r.fail(n, "the value does not match its tag", "remove the tag")
	}
	switch number := value.(type) {
	case int:
		return int64(number)
	case uint64:
		return float64(number)
	case float64:
		if math.IsInf(number, 0) || math.IsNaN(number) {
			r.fail(n, "Helm cannot read this number", "put it in quotes")
		}
	}
	return value
}

// IndexEntry is one version of a chart in the index.yaml of a Helm repository.
type IndexEntry struct {
	Version string
	URLs    []string
}

// HelmIndex returns the entries of an index.yaml by the charts' names.
func HelmIndex(data []byte) (map[string][]IndexEntry, error) {
	var index struct{ Entries map[string][]IndexEntry }
	if yaml.Unmarshal(data, &index) != nil || index.Entries == nil {
		return nil, errors.New("it is not the index of a Helm repository")
	}
	return index.Entries, nil
}
