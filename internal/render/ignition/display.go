package ignition

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/node"
)

// SplitForDisplay splits an Ignition config into its files and an outline, for users to read. The outline is the
// decompressed config as YAML, without files and unit contents. Units are returned as files. The contents of a binary
// are replaced by its digest.
func SplitForDisplay(document []byte) (outline []byte, files []node.File, err error) {
	parsed, err := parse(document)
	if err != nil {
		return nil, nil, err
	}
	if packed := parsed.Ignition.Config.Replace; packed.Source != nil {
		document, err = read(packed)
		if err != nil {
			return nil, nil, err
		}
		parsed, err = parse(document)
		if err != nil {
			return nil, nil, err
		}
	}
	if files, err = readableSnippetFiles(parsed); err != nil {
		return nil, nil, err
	}
	for _, f := range parsed.Storage.Files {
		var file node.File
		if digest := f.Contents.Verification.Hash; digest != nil {
			file = node.File{Path: f.Path, Mode: fs.FileMode(*f.Mode), Contents: []byte(*digest + "\n")}
		} else if file, err = readFile(f); err != nil {
			return nil, nil, err
		}
		files = append(files, file)
	}
	for _, u := range parsed.Systemd.Units {
		files = append(files, readUnit(u).Files()...)
	}
	outline, err = buildOutline(document)
	return outline, files, err
}

// buildOutline converts a decompressed Ignition config to YAML, without files and unit contents.
func buildOutline(document []byte) ([]byte, error) {
	var tree map[string]any
	if err := json.Unmarshal(document, &tree); err != nil {
		return nil, err
	}
	storage, _ := tree["storage"].(map[string]any)
	delete(storage, "files")
	deleteContentsKeys(tree["systemd"])
	children, _ := nestedObject(tree, "ignition", "config")["merge"].([]any)
	for i, child := range children {
		if source, _ := nestedObject(child)["source"].(string); strings.HasPrefix(source, "data:") {
			children[i] = node.SnippetPart
		}
	}
	return marshalYAML(tree)
}

func marshalYAML(tree any) ([]byte, error) {
	var out bytes.Buffer
	e := yaml.NewEncoder(&out)
	e.SetIndent(2)
	err := errors.Join(e.Encode(tree), e.Close())
	return out.Bytes(), err
}

func deleteContentsKeys(value any) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			deleteContentsKeys(item)
		}
	case map[string]any:
		delete(v, "contents")
		for _, inner := range v {
			deleteContentsKeys(inner)
		}
	}
}
