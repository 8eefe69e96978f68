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

// Diagnostic is an entry of Butane's report.
type Diagnostic struct {
	// Keys lead to the value. An item of a list has its index.
	Keys    []string
	Message string
	IsFatal bool
}

// TranslateSnippet has Butane check a snippet, and make the contents of a node.Snippet. These are nil if a complaint is fatal. The
// error is for a text that Butane cannot read at all, and may quote it.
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

// enableOverwriteByDefault lets the files of a config overwrite, unless they say otherwise: see file.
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

// nestedObject returns the object below some keys of JSON, or nil.
func nestedObject(value any, keys ...string) map[string]any {
	object, _ := value.(map[string]any)
	if len(keys) == 0 {
		return object
	}
	return nestedObject(object[keys[0]], keys[1:]...)
}

// CheckMergedSnippets merges translated snippets as Ignition will, and returns why it would refuse the result.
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

// IgnitionSpecVersion returns the version of Ignition's specification that Butane makes of a variant and version, or "".
func (b Butane) IgnitionSpecVersion() string {
	empty, _, _ := TranslateSnippet(fmt.Appendf(nil, "{variant: %q, version: %q}", b.Variant, b.Version))
	var made struct{ Ignition struct{ Version string } }
	if json.Unmarshal(empty, &made) != nil {
		return ""
	}
	return made.Ignition.Version
}

// DowngradeSpecVersion returns a translated snippet with an older version of Ignition's specification, and reports whether
// Ignition reads the same config from both.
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

// DecodeDataURL returns the contents of a data URL, or nil for any other source.
func DecodeDataURL(source, compression string) ([]byte, error) {
	resource := types.Resource{Source: &source, Compression: &compression}
	if !isInline(resource) {
		return nil, nil
	}
	return decodeInlineResource(resource)
}

// IsReservedPath reports whether the encoder may write a path that no configuration names.
func IsReservedPath(path string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	return path == syncFile || path == resultFile || slices.ContainsFunc([]string{virtualPrefix, ethernetPrefix, keyfilePrefix}, begins)
}

// inlineSnippets returns the configs that a document carries and merges.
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

// readableSnippetFiles is inlineSnippets for people.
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

// ReadableSnippet returns a translated snippet as YAML, with texts in place of data URLs. YAML stays as it is.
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
	clear(object) // a digest would help to guess a secret in the text
	switch data, err := decodeInlineResource(resource); {
	case err != nil:
		object["damaged"] = true
	case len(data) == 0 || payload.IsText(data):
		object["inline"] = string(data)
	default:
		object["binary"] = fmt.Sprintf("%d bytes, sha256 %x", len(data), sha256.Sum256(data))
	}
}
