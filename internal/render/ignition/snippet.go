package ignition

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/coreos/butane/config"
	"github.com/coreos/butane/config/common"
	"github.com/coreos/ignition/v2/config/v3_6"
	"github.com/coreos/ignition/v2/config/v3_6/types"
	"github.com/coreos/ignition/v2/config/validate"

	"muster/internal/node"
	"muster/internal/render/payload"
)

// Diagnostic is an error or warning from Butane's validation report.
type Diagnostic struct {
	// Keys is the path to the value that the diagnostic is about. A list item is identified by its index.
	Keys    []string
	Message string
	IsFatal bool
}

// TranslateSnippet validates a Butane snippet and translates it to the contents of a node.Snippet. contents is nil if
// any diagnostic is fatal. An error means that Butane cannot parse the snippet at all, and may quote the snippet.
func TranslateSnippet(butane []byte) (contents []byte, diagnostics []Diagnostic, err error) {
	translated, report, err := config.TranslateBytes(butane, common.TranslateBytesOptions{TranslateOptions: options, Raw: true})
	for _, entry := range report.Entries {
		c := Diagnostic{Message: entry.Message, IsFatal: entry.Kind.IsFatal()}
		for _, key := range entry.Context.Path {
			c.Keys = append(c.Keys, fmt.Sprint(key))
		}
		diagnostics = append(diagnostics, c)
	}
	if report.IsFatal() {
		return nil, diagnostics, nil
	}
	if err != nil {
		return nil, diagnostics, err
	}
	if _, _, err := v3_6.ParseCompatibleVersion(translated); err != nil {
		return nil, diagnostics, err
	}
	contents, err = enableOverwriteByDefault(translated)
	return contents, diagnostics, err
}

// enableOverwriteByDefault sets overwrite on each file of an Ignition config that has contents and does not set the
// field. Ignition runs again after a power cut, and would otherwise fail on the files of its first run.
func enableOverwriteByDefault(translated []byte) ([]byte, error) {
	var tree map[string]any
	if err := json.Unmarshal(translated, &tree); err != nil {
		return nil, err
	}
	files, _ := nestedObject(tree, "storage")["files"].([]any)
	for _, f := range files {
		if file := nestedObject(f); file["overwrite"] == nil && nestedObject(file, "contents")["source"] != nil {
			file["overwrite"] = true
		}
	}
	return canonical(tree, oneLine)
}

// nestedObject returns the JSON object at a path of keys, or nil.
func nestedObject(value any, keys ...string) map[string]any {
	object, _ := value.(map[string]any)
	if len(keys) == 0 {
		return object
	}
	return nestedObject(object[keys[0]], keys[1:]...)
}

// CheckMergedSnippets merges translated snippets as Ignition does at boot, and returns an error if Ignition would
// reject the result.
func CheckMergedSnippets(snippets []node.Snippet) error {
	var merged types.Config
	for _, s := range snippets {
		child, _, err := v3_6.ParseCompatibleVersion(s.Contents)
		if err != nil {
			return err
		}
		merged = v3_6.Merge(merged, child)
	}
	for _, entry := range validate.ValidateWithContext(merged, nil).Entries {
		if entry.Kind.IsFatal() {
			return fmt.Errorf("%s: %s", entry.Context, entry.Message)
		}
	}
	return nil
}

// IgnitionSpecVersion returns the Ignition specification version that this Butane variant and version translate to, or
// "" if Butane does not know them.
func (b Butane) IgnitionSpecVersion() string {
	empty, _, _ := TranslateSnippet(fmt.Appendf(nil, "{variant: %q, version: %q}", b.Variant, b.Version))
	var made struct{ Ignition struct{ Version string } }
	if json.Unmarshal(empty, &made) != nil {
		return ""
	}
	return made.Ignition.Version
}

// DowngradeSpecVersion sets an older Ignition specification version in a translated snippet. It also reports whether
// Ignition still reads the same config from the result.
func DowngradeSpecVersion(translated []byte, version string) (older []byte, isSame bool) {
	want, _, err := v3_6.ParseCompatibleVersion(translated)
	var tree map[string]any
	if err != nil || json.Unmarshal(translated, &tree) != nil {
		return nil, false
	}
	nestedObject(tree, "ignition")["version"] = version
	older, err = canonical(tree, oneLine)
	if err != nil {
		return nil, false
	}
	got, _, err := v3_6.ParseCompatibleVersion(older)
	return older, err == nil && reflect.DeepEqual(got, want)
}

// DecodeDataURL returns the decompressed contents of a data URL, or nil for any other kind of URL.
func DecodeDataURL(source, compression string) ([]byte, error) {
	resource := types.Resource{Source: &source, Compression: &compression}
	if !isInline(resource) {
		return nil, nil
	}
	return decodeInlineResource(resource)
}

// IsReservedPath reports whether path is reserved for a file that the Ignition encoder itself generates, such as a
// network configuration file.
func IsReservedPath(path string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	return path == syncFile || path == resultFile || slices.ContainsFunc([]string{virtualPrefix, ethernetPrefix, keyfilePrefix}, begins)
}

// inlineSnippets returns the configs that are embedded in ignition.config.merge as data URLs.
func inlineSnippets(parsed types.Config) (all []node.Snippet, err error) {
	for _, child := range parsed.Ignition.Config.Merge {
		if !isInline(child) {
			continue
		}
		contents, err := decodeInlineResource(child)
		if err != nil {
			return nil, fmt.Errorf("ignition.config.merge: %w", err)
		}
		all = append(all, node.Snippet{Contents: contents})
	}
	return all, nil
}

// readableSnippetFiles returns the embedded snippets of an Ignition config as YAML files, for display.
func readableSnippetFiles(parsed types.Config) (parts []node.File, err error) {
	all, err := inlineSnippets(parsed)
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		readable, err := ReadableSnippet(s.Contents)
		if err != nil {
			return nil, err
		}
		parts = append(parts, node.File{Path: node.SnippetPart, Contents: readable})
	}
	return parts, nil
}

// ReadableSnippet converts a translated snippet to YAML, and decodes its data URLs to text. Input that is already YAML
// is returned unchanged.
func ReadableSnippet(snippet []byte) ([]byte, error) {
	if !bytes.HasPrefix(snippet, []byte("{")) {
		return snippet, nil
	}
	var tree map[string]any
	if json.Unmarshal(snippet, &tree) != nil {
		return nil, errors.New("a merged config is no JSON")
	}
	decodeInlineSources(tree)
	return marshalYAML(tree)
}

func decodeInlineSources(value any) {
	items, _ := value.([]any)
	for _, item := range items {
		decodeInlineSources(item)
	}
	object := nestedObject(value)
	for _, inner := range object {
		decodeInlineSources(inner)
	}
	if mode, has := object["mode"].(float64); has {
		object["mode"] = fmt.Sprintf("%04o", int(mode))
	}
	source, _ := object["source"].(string)
	compression, _ := object["compression"].(string)
	resource := types.Resource{Source: &source, Compression: &compression}
	if !isInline(resource) {
		return
	}
	clear(object) // Drop the verification hash too, because it could help to guess a secret in the file.
	switch data, err := decodeInlineResource(resource); {
	case err != nil:
		object["damaged"] = true
	case len(data) == 0 || payload.IsText(data):
		object["inline"] = string(data)
	default:
		object["binary"] = fmt.Sprintf("%d bytes, sha256 %x", len(data), sha256.Sum256(data))
	}
}
