package decode

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
)

// ManifestMistake returns the first reason why kubectl could not read a file as a manifest of Kubernetes: documents
// of YAML or JSON, each an object with apiVersion and kind. It says nothing of the rest of the objects, which may be
// secret. what is empty for a manifest.
func ManifestMistake(data []byte) (at At, what, instead string) {
	const objects = "use a manifest that kubectl apply accepts; this may be a server's error page for a URL that does not exist"
	if isJSON(data) {
		if at, found := prescanNestingDepth(data); found {
			p := tooDeepProblem(at)
			return at, p.Message, p.Instead
		}
		return At{}, "", ""
	}
	some := false
	aliases := newManifestAliasBudget(data)
	line := 0 // lines before the document
	for _, document := range documents(data) {
		root, p := parseDocument(document, objects, aliases)
		if root == nil {
			return At{Line: p.Line + line, Column: p.Column}, p.Message, p.Instead
		}
		if len(root.Content) > 0 && root.Content[0].Tag != "!!null" { // else it holds comments at most
			object := root.Content[0]
			at = At{Line: object.Line + line, Column: object.Column}
			if object.Kind != yaml.MappingNode {
				return at, "this is not an object of Kubernetes", objects
			}
			for _, key := range []string{"apiVersion", "kind"} {
				if !holdsText(object, key) {
					return at, "the object that starts here has no " + key, objects
				}
			}
			some = true
		}
		line += bytes.Count(document, []byte("\n"))
	}
	if !some {
		return At{Line: 1, Column: 1}, "there is no object in this file", objects
	}
	return At{}, "", ""
}

// parseDocument returns the tree of one document of a manifest, or nil and the reason.
func parseDocument(document []byte, foreign string, aliases *aliasBudget) (*yaml.Node, problem.Problem) {
	if at, found := prescanNestingDepth(document); found {
		return nil, tooDeepProblem(at)
	}
	var root yaml.Node
	if err := yaml.Unmarshal(document, &root); err != nil {
		return nil, explainSyntaxError(err, document, foreign)
	}
	if at, found := findTooDeepNode(&root, 0); found {
		return nil, tooDeepProblem(at)
	}
	if p := aliases.countDocument(&root); p != nil {
		return nil, *p
	}
	return &root, problem.Problem{}
}

// Objects returns the mappings of a file with several documents, as a JSON decoder would return them. It passes over
// everything that is not YAML.
func Objects(data []byte) []map[string]any {
	all, _ := WholeObjects(data)
	return all
}

// WholeObjects is Objects for a stored file, which may be damaged. whole is false if it has passed over a document.
func WholeObjects(data []byte) (all []map[string]any, whole bool) {
	whole = true
	aliases := newManifestAliasBudget(data)
	for _, document := range documents(data) {
		object, ok := objectIn(document, aliases)
		whole = whole && ok
		if object != nil {
			all = append(all, object)
		}
	}
	return all, whole
}

// objectIn returns nil for an empty document. It drops the parser's errors, because they quote values.
func objectIn(document []byte, aliases *aliasBudget) (object map[string]any, ok bool) {
	var root yaml.Node
	if yaml.Unmarshal(document, &root) != nil || aliases.countDocument(&root) != nil || root.Decode(&object) != nil {
		return nil, false
	}
	return object, true
}

// documents splits a file where kubectl does, at lines of three dashes, so that a mistake is looked for in one
// document only.
func documents(data []byte) [][]byte {
	var out [][]byte
	begin, end := 0, 0
	for line := range bytes.Lines(data) {
		if rest, dashes := bytes.CutPrefix(line, []byte("---")); dashes && end > begin &&
			(len(bytes.TrimSpace(rest)) == 0 || strings.ContainsRune(" \t", rune(rest[0]))) {
			out, begin = append(out, data[begin:end]), end
		}
		end += len(line)
	}
	return append(out, data[begin:end])
}

// holdsText reports whether a key's value is a string that is not empty.
func holdsText(mapping *yaml.Node, key string) bool {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		value := mapping.Content[i+1]
		if mapping.Content[i].Value == key {
			return value.Kind == yaml.ScalarNode && value.Tag == "!!str" && value.Value != ""
		}
	}
	return false
}

// isJSON reports whether a file is objects of Kubernetes in JSON, one after the other. Most JSON is YAML too, so the
// YAML reader reports what is wrong with other JSON.
func isJSON(data []byte) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		return false
	}
	for reader := json.NewDecoder(bytes.NewReader(data)); ; {
		var object struct{ APIVersion, Kind string }
		switch err := reader.Decode(&object); {
		case errors.Is(err, io.EOF):
			return true
		case err != nil || object.APIVersion == "" || object.Kind == "":
			return false
		}
	}
}
