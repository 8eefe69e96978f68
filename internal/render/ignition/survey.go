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

// Survey returns the parts of a config: see render.Unpack.
func Survey(document []byte) ([]node.File, error) {
	parsed, err := parseAny(document)
	if err != nil {
		return nil, err
	}
	if packed := parsed.Ignition.Config.Replace; isInline(packed) {
		if document, err = unpackAny(packed); err != nil {
			return nil, fmt.Errorf("ignition.config.replace: %w", err)
		}
		if parsed, err = parseAny(document); err != nil {
			return nil, fmt.Errorf("ignition.config.replace: %w", err)
		}
	}
	files, err := snippetParts(parsed)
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
		if file.Contents, err = unpackAny(f.Contents); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Path, err)
		}
		files = append(files, file)
	}
	for _, u := range parsed.Systemd.Units {
		files = append(files, readUnit(u).Files()...)
	}
	settings, err := outlineOf(document)
	return append([]node.File{{Path: "ignition", Contents: settings}}, files...), err
}

// parseAny is parse without the warnings, and without Ignition's report, which quotes values.
func parseAny(document []byte) (types.Config, error) {
	var large largeURLs
	parsed, _, err := v3_6.ParseCompatibleVersion(large.takeFromJSON(document))
	if err != nil {
		return types.Config{}, fmt.Errorf("it is no valid Ignition config: %w", err)
	}
	err = large.putIntoConfig(&parsed)
	return parsed, err
}

func isInline(r types.Resource) bool { return strings.HasPrefix(or(r.Source, ""), "data:") }

// unpackAny is read for the gzip of any program.
func unpackAny(r types.Resource) ([]byte, error) {
	data, err := decodeURL(*r.Source)
	if err != nil {
		return nil, errors.New("its data URL is damaged")
	}
	if or(r.Compression, "") == gzipCompression {
		return payload.GunzipAny(data)
	}
	return data, nil
}
