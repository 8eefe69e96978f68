package cloudinit

import (
	"bytes"

	"gopkg.in/yaml.v3"
)

// ReadableSnippet returns the result of MarshalSnippet with characters in place of their escapes, for people to read. A
// text that is not YAML stays as it is.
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
