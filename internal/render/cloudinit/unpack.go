package cloudinit

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime"
	"mime/multipart"
	"net/mail"
	"net/textproto"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/node"
	"muster/internal/render/payload"
)

var (
	mimeHeaderPattern        = regexp.MustCompile(`^(?i:MIME-Version|Content-Type):`)
	cloudConfigHeaderPattern = regexp.MustCompile(`^#cloud-config\r?\n`)
	// fileBoothookPattern matches the script of a boothook that installs a file, in the format of any release. The
	// groups capture the file's path and mode.
	fileBoothookPattern = regexp.MustCompile(`^#!/bin/sh\nfile=(.*)\nmode=([0-7]+)\n(?s:.*?)\nexit\n`)
)

// maxNestingDepth limits the layers of MIME and gzip around user-data. Muster's user-data has two layers.
const maxNestingDepth = 8

// IsUserData reports whether data starts like user-data: with a gzip, MIME or #cloud-config header.
func IsUserData(data []byte) bool {
	return bytes.HasPrefix(data, []byte(gzipMagic)) || mimeHeaderPattern.Match(data) || cloudConfigHeaderPattern.Match(data)
}

// Unpack returns the files, settings and scripts in user-data. See render.Unpack.
func Unpack(userData []byte) ([]node.File, error) { return unpackNested(userData, 0) }

func unpackNested(data []byte, depth int) ([]node.File, error) {
	switch {
	case depth > maxNestingDepth:
		return nil, fmt.Errorf("it is packed more than %d times", maxNestingDepth)
	case bytes.HasPrefix(data, []byte(gzipMagic)):
		unpacked, err := payload.GunzipAny(data)
		if err != nil {
			return nil, fmt.Errorf("gzip: %w", err)
		}
		if !IsUserData(unpacked) && depth == 0 {
			return nil, errors.New("it is compressed, and has no user-data in it")
		}
		return unpackNested(unpacked, depth+1)
	case mimeHeaderPattern.Match(data):
		message, err := mail.ReadMessage(bytes.NewReader(data))
		if err != nil {
			return nil, errors.New("its MIME header cannot be read") // The original error would quote the input.
		}
		return unpackMIMEPart(textproto.MIMEHeader(message.Header), message.Body, depth+1)
	case cloudConfigHeaderPattern.Match(data):
		return unpackCloudConfig(data)
	}
	return unpackScript(data)
}

func unpackMIMEPart(header textproto.MIMEHeader, body io.Reader, depth int) (all []node.File, err error) {
	// Without a Content-Type, the format is detected from the first bytes.
	kind, parameters, _ := mime.ParseMediaType(header.Get("Content-Type"))
	if strings.EqualFold(header.Get("Content-Transfer-Encoding"), "base64") {
		body = base64.NewDecoder(base64.StdEncoding, body)
	}
	if !strings.HasPrefix(kind, "multipart/") || depth > maxNestingDepth {
		data, err := io.ReadAll(body)
		if err != nil {
			return nil, fmt.Errorf("a MIME part is damaged or cut off: %w", err)
		}
		if kind == cloudConfig && !IsUserData(data) {
			return unpackCloudConfig(data)
		}
		return unpackNested(data, depth)
	}
	for parts := multipart.NewReader(body, parameters["boundary"]); ; {
		part, err := parts.NextPart()
		if err == io.EOF { // Do not use errors.Is: the error for a truncated message wraps io.EOF.
			return all, nil
		}
		if err != nil {
			return nil, errors.New("its MIME message is damaged or cut off") // The original error may quote the input.
		}
		found, err := unpackMIMEPart(part.Header, part, depth+1)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
}

// unpackScript unpacks a part of user-data that is not a cloud-config. For one of Muster's boothooks, it returns the
// script and the file that the script installs.
func unpackScript(data []byte) ([]node.File, error) {
	hook := fileBoothookPattern.FindSubmatch(data)
	if hook == nil {
		return []node.File{{Path: "script", Contents: data}}, nil
	}
	entry := rawWriteFile{Path: unquote(string(hook[1])), Permissions: string(hook[2]), Content: string(data[len(hook[0]):])}
	if bytes.Contains(hook[0], []byte(decodeProgram)) {
		entry.Encoding = encodingGzip
	}
	installed, err := entry.decode()
	return []node.File{{Path: "boothook", Contents: hook[0]}, installed}, err
}

var errInvalidWriteFiles = errors.New("write_files is not a list of files")

// unpackCloudConfig returns a cloud-config's settings without write_files, followed by its snippet and its files.
func unpackCloudConfig(data []byte) ([]node.File, error) {
	data, snippet, _ := splitSnippet(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")))
	var document yaml.Node
	if err := yaml.Unmarshal(cloudConfigHeaderPattern.ReplaceAll(data, []byte("\n")), &document); err != nil {
		return nil, fmt.Errorf("cloud-config: %w", err)
	}
	if len(document.Content) == 0 || document.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("cloud-config has no settings")
	}
	top := document.Content[0]
	var entries []rawWriteFile
	for i := 0; i < len(top.Content); i += 2 {
		if top.Content[i].Value != "write_files" {
			continue
		}
		if top.Content[i+1].Decode(&entries) != nil { // The original error would quote values.
			return nil, errInvalidWriteFiles
		}
		top.Content = slices.Delete(top.Content, i, i+2)
		break
	}
	useLiteralBlocks(top)
	settings, err := marshal(top)
	if err != nil {
		return nil, err
	}
	all := []node.File{{Path: "cloud-config", Contents: settings}}
	if snippet != nil {
		all = append(all, node.File{Path: node.SnippetPart, Contents: snippet})
	}
	for _, e := range entries {
		f, err := e.decode()
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

// useLiteralBlocks switches multi-line strings to YAML literal blocks. The compact style writes scripts as quoted
// strings, which are hard to read.
func useLiteralBlocks(n *yaml.Node) {
	if strings.Contains(n.Value, "\n") {
		n.Style = yaml.LiteralStyle
	}
	for _, inner := range n.Content {
		useLiteralBlocks(inner)
	}
}

// rawWriteFile is a write_files entry from any source, not necessarily from Muster.
type rawWriteFile struct{ Path, Permissions, Owner, Encoding, Content string }

// decode converts the entry to a file, as cloud-init's write_files module does.
func (s rawWriteFile) decode() (f node.File, err error) {
	f = node.File{Path: path.Join("/", s.Path), Contents: []byte(s.Content)}
	f.Owner, f.Group, _ = strings.Cut(s.Owner, ":")
	mode, err := strconv.ParseUint(strings.TrimPrefix(cmp.Or(s.Permissions, "0644"), "0o"), 8, 12)
	if err != nil {
		return f, fmt.Errorf("%s: its permissions are no octal number", f.Path)
	}
	f.Mode = fs.FileMode(mode)
	if strings.HasSuffix(s.Encoding, "64") {
		if f.Contents, err = base64.StdEncoding.DecodeString(s.Content); err != nil {
			return f, fmt.Errorf("%s: %w", f.Path, err)
		}
	}
	if strings.HasPrefix(s.Encoding, "gz") {
		if f.Contents, err = payload.GunzipAny(f.Contents); err != nil {
			return f, fmt.Errorf("%s: gzip: %w", f.Path, err)
		}
	}
	return f, nil
}
