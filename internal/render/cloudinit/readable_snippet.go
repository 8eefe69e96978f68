package cloudinit

import (
	"bytes"

	"gopkg.in/yaml.v3"
)

// ReadableSnippet replaces the Unicode escapes in the output of MarshalSnippet with their characters, for display. It
// returns invalid YAML unchanged.
func ReadableSnippet(text []byte) []byte {
	var document yaml.Node
	if !bytes.Contains(text, []byte(`\U`)) || yaml.Unmarshal(text, &document) != nil || len(document.Content) == 0 {
		return text
	}
	readable, err := marshal(normalizeYAMLStyle(document.Content[0]))
	if err != nil {
		return text
	}
	return readable
}
