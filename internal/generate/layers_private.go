package generate

import (
	"fmt"
	"slices"
	"sync"

	"muster/internal/decode"
	"muster/internal/generate/redact"
)

// PrivateValuePredicate returns Options.Private for the files of the spec that are private. A text that another file has in the same
// field is not private, such as the name of the registry to which a private file adds the password.
func (l *Layers) PrivateValuePredicate(private func(file string) bool) func(decode.Part) bool {
	public := sync.OnceValue(func() map[string]bool {
		texts := map[string]bool{}
		for _, f := range l.files {
			if !private(f.Name) {
				collectFieldValueKeys(texts, f.Text)
			}
		}
		return texts
	})
	return func(p decode.Part) bool {
		file := l.Origin(p.At).File
		return (file == "" || private(file)) && !public()[fieldValueKey(p)]
	}
}

// LayerInfo says what one file of a spec holds.
type LayerInfo struct {
	Name string
	// FirstSecretAt is the place of its first inline secret, and unknown if it has none that gen knows.
	FirstSecretAt decode.At
	// HasNodes is true for a file that git has to get, because golden files have no placeholders for nodes.
	HasNodes bool
}

// DescribeFiles describes the files that a result was made from.
func (l *Layers) DescribeFiles(r *Result) (all []LayerInfo) {
	texts := l.UnmergedSources(r.Sources)
	for _, path := range l.Paths {
		if text, used := texts[path]; used {
			c := decodePartialSpec(text)
			all = append(all, LayerInfo{path, redact.FirstSecretPosition(c), c.Spec.Nodes.Set})
		}
	}
	return all
}

func collectFieldValueKeys(texts map[string]bool, file []byte) {
	decode.Walk(decodePartialSpec(file), func(p decode.Part) bool {
		if text := fieldValueKey(p); text != "" {
			texts[text] = true
		}
		return true
	})
}

// fieldValueKey returns "" for a part that is neither a text nor a key. It also does for an SSH key: golden files would
// otherwise show the key as removed when only the public file drops it.
func fieldValueKey(p decode.Part) string {
	field := trimScopePrefix(p.Keys)
	if key, isKey := p.Value.(*string); isKey {
		return fmt.Sprintf("%q key %q", field, *key)
	}
	value, _ := p.Scalar()
	if text, isText := value.(string); isText && p.Tag.Get("pattern") != "sshKey" {
		return fmt.Sprintf("%q %q", field, text)
	}
	return ""
}

// scopePrefixes lead to the settings of machines, the narrowest first.
var scopePrefixes = [][]string{{"spec", "nodes", "[]"}, {"spec", "pools", "[]"}, {"spec", "controlPlane"}, {"spec", "worker"}, {"spec"}}

// trimScopePrefix returns the same keys for a setting of all machines, a role, a node and a pool. An item must have one name in all
// these scopes, or the redacted render would add an item where the real one replaces it.
func trimScopePrefix(keys []string) []string {
	for _, scope := range scopePrefixes {
		if len(keys) > len(scope) && slices.Equal(keys[:len(scope)], scope) {
			return keys[len(scope):]
		}
	}
	return keys
}

// FilesWithNodes returns the files that set spec.nodes, without merging or checking them.
func (l *Layers) FilesWithNodes() (files []string) {
	for _, path := range l.Paths {
		text, _ := l.readLayer(path) // Render reports a file that cannot be read
		if decodePartialSpec(text).Spec.Nodes.Set {
			files = append(files, path)
		}
	}
	return files
}
