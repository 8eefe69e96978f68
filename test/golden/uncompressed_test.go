package golden_test

import (
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/vincent-petithory/dataurl"

	"muster/internal/outdir"
	"muster/internal/render"
	"muster/internal/render/iso"
	"muster/internal/render/payload"
)

// withoutCompression returns a file of the output in a form that depends on its content only. A new version of Go or
// of a library may compress the same content to other bytes.
func withoutCompression(t *testing.T, file string, tree map[string]string) string {
	t.Helper()
	switch {
	case file == outdir.ManifestName:
		return manifestOfContents(t, tree)
	case path.Ext(file) == ".ign":
		var config any
		must(t, json.Unmarshal([]byte(tree[file]), &config))
		decodeResources(t, config)
		return indented(t, config)
	}
	return tree[file]
}

// decodeResources rewrites the inline resources of an Ignition config as plain data URLs. A large one gets its digest.
func decodeResources(t *testing.T, value any) {
	t.Helper()
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			decodeResources(t, item)
		}
	case map[string]any:
		for _, member := range value {
			decodeResources(t, member)
		}
		source, _ := value["source"].(string)
		if !strings.HasPrefix(source, "data:") {
			return
		}
		url, err := dataurl.DecodeString(source)
		must(t, err)
		contents := url.Data
		if value["compression"] == "gzip" {
			contents, err = payload.GunzipAny(contents)
			must(t, err)
		}
		if len(contents) >= payload.LargeFileSize {
			contents = fmt.Appendf(nil, "sha256:%x", sha256.Sum256(contents))
		}
		delete(value, "compression")
		value["source"] = "data:," + dataurl.Escape(contents)
	}
}

// manifestOfContents returns the manifest with the sizes and digests of what its files contain.
func manifestOfContents(t *testing.T, tree map[string]string) string {
	t.Helper()
	var manifest outdir.Manifest
	must(t, json.Unmarshal([]byte(tree[outdir.ManifestName]), &manifest))
	for i, entry := range manifest.Files {
		contents := unpacked(t, entry.Path, []byte(tree[entry.Path]))
		manifest.Files[i].Size = int64(len(contents))
		manifest.Files[i].SHA256 = fmt.Sprintf("%x", sha256.Sum256(contents))
	}
	return indented(t, manifest)
}

// unpacked returns the parts of a boot config or a seed ISO, one after the other, and any other file as it is.
func unpacked(t *testing.T, file string, data []byte) (contents []byte) {
	t.Helper()
	switch {
	case isBootConfig(file):
		parts, err := render.Unpack(data)
		must(t, err)
		for _, p := range parts {
			contents = fmt.Appendf(contents, "%s %o %s:%s\n%s", p.Path, p.Mode, p.Owner, p.Group, p.Contents)
		}
	case iso.IsImage(data):
		files, err := iso.ReadRootFiles(data)
		must(t, err)
		for _, f := range files {
			contents = fmt.Appendf(contents, "%s\n%s", f.Name, unpacked(t, f.Name, f.Data))
		}
	default:
		contents = data
	}
	return contents
}

func isBootConfig(file string) bool {
	return path.Base(file) == render.UserData || path.Ext(file) == ".ign"
}

func indented(t *testing.T, value any) string {
	t.Helper()
	text, err := json.Marshal(value, json.Deterministic(true), jsontext.WithIndent("  "))
	must(t, err)
	return string(text) + "\n"
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
