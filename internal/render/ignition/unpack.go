package ignition

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/coreos/ignition/v2/config/v3_6"
	"github.com/coreos/ignition/v2/config/v3_6/types"

	"muster/internal/node"
	"muster/internal/render/payload"
)

// Unpack returns the files, units and settings in an Ignition config. See render.Unpack.
func Unpack(document []byte) ([]node.File, error) {
	parsed, err := parseLenient(document)
	if err != nil {
		return nil, err
	}
	if packed := parsed.Ignition.Config.Replace; isInline(packed) {
		if document, err = decodeInlineResource(packed); err != nil {
			return nil, fmt.Errorf("ignition.config.replace: %w", err)
		}
		if parsed, err = parseLenient(document); err != nil {
			return nil, fmt.Errorf("ignition.config.replace: %w", err)
		}
	}
	files, err := readableSnippetFiles(parsed)
	if err != nil {
		return nil, err
	}
	for _, f := range parsed.Storage.Files {
		if !isInline(f.Contents) || len(f.Append) > 0 {
			return nil, fmt.Errorf("%s is not a file as gen writes them: it has no contents of its own, or appends", f.Path)
		}
		file := node.File{Path: f.Path, Mode: 0o644, Owner: or(f.User.Name, ""), Group: or(f.Group.Name, "")}
		if f.Mode != nil {
			file.Mode = fs.FileMode(*f.Mode)
		}
		if file.Contents, err = decodeInlineResource(f.Contents); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Path, err)
		}
		files = append(files, file)
	}
	for _, u := range parsed.Systemd.Units {
		files = append(files, readUnit(u).Files()...)
	}
	settings, err := buildOutline(document)
	return append([]node.File{{Path: "ignition", Contents: settings}}, files...), err
}

// parseLenient is like parse, but ignores warnings. Its errors omit Ignition's report, which quotes values.
func parseLenient(document []byte) (types.Config, error) {
	var large largeURLs
	parsed, _, err := v3_6.ParseCompatibleVersion(large.extractFromJSON(document))
	if err != nil {
		return types.Config{}, fmt.Errorf("it is no valid Ignition config: %w", err)
	}
	err = large.restoreInConfig(&parsed)
	return parsed, err
}

func isInline(r types.Resource) bool { return strings.HasPrefix(or(r.Source, ""), "data:") }

// decodeInlineResource returns the contents of a resource with a data URL. Unlike the read function, it accepts gzip
// data from any compressor.
func decodeInlineResource(r types.Resource) ([]byte, error) {
	data, err := decodeURL(*r.Source)
	if err != nil {
		return nil, errors.New("its data URL is damaged")
	}
	if or(r.Compression, "") == gzipCompression {
		return payload.GunzipAny(data)
	}
	return data, nil
}
