package cloudinit

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"gopkg.in/yaml.v3"

	"muster/internal/node"
)

// These markers enclose the lines of the user's snippet, so that the snippet can be read back. The snippet is merged
// into Muster's cloud-config, because the lists of a second cloud-config would replace the lists of the first. Between
// the markers, a key that Muster has already written is commented out.
const (
	snippetStartMarker = "# From the spec's cloudConfig:\n"
	snippetEndMarker   = "# End of cloudConfig.\n"
)

// SharedListKeys are the cloud-config lists to which both Muster and a snippet add items, in their order in user-data.
var SharedListKeys = []string{"write_files", "users", "bootcmd", "runcmd"}

// MarshalSnippet encodes a YAML mapping as the contents of a node.Snippet: ASCII only, in block style, with
// SharedListKeys first. None of the shared lists may be empty.
func MarshalSnippet(root *yaml.Node) ([]byte, error) {
	sorted := normalizeYAMLStyle(root)
	pairs := slices.Collect(slices.Chunk(sorted.Content, 2))
	slices.SortStableFunc(pairs, func(a, b []*yaml.Node) int { return keySortOrder(a[0].Value) - keySortOrder(b[0].Value) })
	sorted.Content = slices.Concat(pairs...)
	written, err := marshal(sorted)
	var ascii []byte
	for _, r := range string(written) {
		if isASCII(r) {
			ascii = append(ascii, byte(r))
		} else {
			ascii = fmt.Appendf(ascii, `\U%08X`, r) // normalizeYAMLStyle has double-quoted the string, so the escape is valid.
		}
	}
	return ascii, err
}

func isASCII(r rune) bool { return r <= unicode.MaxASCII }

func keySortOrder(key string) int {
	if i := slices.Index(SharedListKeys, key); i >= 0 {
		return i
	}
	return len(SharedListKeys)
}

// normalizeYAMLStyle returns a copy of a YAML tree in block style, with uniform quoting. Unquoted scalars stay
// unquoted, because cloud-init reads YAML 1.1, where a bare no is a boolean. A bare = or << is quoted, because
// cloud-init fails on it.
func normalizeYAMLStyle(n *yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: n.Kind, Value: n.Value}
	for _, inner := range n.Content {
		out.Content = append(out.Content, normalizeYAMLStyle(inner))
	}
	needsQuotes := n.Value == "=" || n.Value == "<<" || strings.ContainsFunc(n.Value, func(r rune) bool { return r < ' ' || !isASCII(r) })
	switch {
	case n.Kind != yaml.ScalarNode:
		return out
	case n.Tag == "!!null":
		out.Value = "null"
	case strings.Contains(n.Value, "\n") && fitsLiteralBlock(n.Value) && n.Value[0] > ' ' && !strings.HasSuffix(n.Value, "\n\n"):
		out.Style = yaml.LiteralStyle
	case needsQuotes || (n.Style != 0 && !slices.Contains(SharedListKeys, n.Value)):
		out.Style = yaml.DoubleQuotedStyle
	}
	if n.Style&yaml.TaggedStyle != 0 && n.Tag != "!!str" {
		out.Tag = n.Tag
		out.Style |= yaml.TaggedStyle
	}
	return out
}

// anyUnsharedKey makes appendSnippet select all keys that are not in SharedListKeys.
const anyUnsharedKey = ""

// appendSnippet appends the snippet's lines for a top-level key. begun is true if Muster has already written the key.
func (doc userData) appendSnippet(to []byte, key string, begun bool) []byte {
	var lines []byte
	inside := false
	for line := range bytes.Lines(doc.snippet) {
		if line[0] > ' ' {
			inside = keySortOrder(strings.TrimSuffix(string(line), ":\n")) == keySortOrder(key)
		}
		if inside {
			lines = append(lines, line...)
		}
	}
	if lines == nil {
		return to
	}
	to = append(to, snippetStartMarker...)
	if begun {
		to = append(to, '#')
	}
	return append(append(to, lines...), snippetEndMarker...)
}

// splitSnippet separates Muster's lines from the snippet's lines, and is the inverse of appendSnippet. numbers holds
// the user-data line number of each snippet line.
func splitSnippet(document []byte) (own, snippet []byte, numbers []int) {
	if !bytes.Contains(document, []byte("\n"+snippetStartMarker)) {
		return document, nil, nil
	}
	inside, number := false, 0
	for line := range bytes.Lines(document) {
		number++
		switch {
		case string(line) == snippetStartMarker, string(line) == snippetEndMarker:
			inside = string(line) == snippetStartMarker
		case inside:
			snippet = append(snippet, bytes.TrimPrefix(line, []byte("#"))...)
			numbers = append(numbers, number)
		default:
			own = append(own, line...)
		}
	}
	return own, snippet, numbers
}

// LineInSnippet converts a line number in plain user-data to a line number in the snippet. Both start at 1. It returns
// 0 for a line outside the snippet.
func LineInSnippet(userData []byte, line int) int {
	_, _, numbers := splitSnippet(userData)
	return slices.Index(numbers, line) + 1
}

// deferredFileSuffix is appended to the name of a file with node.File.AfterSnippets until runcmd renames the file. apt
// silently ignores files with this suffix.
const deferredFileSuffix = ".muster.disabled"

var activateDeferredFilesCommand = shellCommand(`for file; do mv -fT "$file`+deferredFileSuffix+`" "$file"; done`, "release")

// rerunSnippetModulesCommand runs after repairScript. If repairScript makes cloud-init repeat Muster's modules, this
// command makes cloud-init repeat the snippet's modules too, except disk_setup, which formats disks.
var rerunSnippetModulesCommand = shellCommand(`cd /var/lib/cloud/instance/sem && [ ! -e config_scripts_user ] && [ ! -e "$1" ] || exit 0
find . \( -name 'config_*' -o -name update_sources \) ! -name config_disk_setup ! -name 'config_scripts_*' -delete
`, "repeat")

// withSnippet adds the machine's snippet to the user-data, with the helper commands that a snippet needs.
func (doc userData) withSnippet(cfg node.Config) userData {
	if len(cfg.Snippets) == 0 {
		return doc
	}
	doc.snippet = cfg.Snippets[0].Contents
	doc.BootCmd = append(doc.BootCmd, slices.Concat(rerunSnippetModulesCommand, command{text(cfg.Done)}))
	release := slices.Clone(activateDeferredFilesCommand)
	for i, f := range cfg.Files {
		if f.AfterSnippets {
			doc.WriteFiles[i].Path += deferredFileSuffix
			release = append(release, text(f.Path))
		}
	}
	doc.RunCmd = slices.Insert(doc.RunCmd, 0, release)
	return doc
}

// withoutSnippet is the inverse of withSnippet. It keeps unknown commands, which readBoot then rejects.
func (doc userData) withoutSnippet() userData {
	last := len(doc.BootCmd) - 1
	if last < 0 || len(doc.RunCmd) == 0 || !hasPrefix(doc.BootCmd[last], rerunSnippetModulesCommand) ||
		!hasPrefix(doc.RunCmd[0], activateDeferredFilesCommand) {
		return doc
	}
	doc.WriteFiles = slices.Clone(doc.WriteFiles)
	for _, path := range doc.RunCmd[0][len(activateDeferredFilesCommand):] {
		if i := slices.IndexFunc(doc.WriteFiles, func(w writeFile) bool { return w.Path == path+deferredFileSuffix }); i >= 0 {
			doc.WriteFiles[i].Path = path
		}
	}
	doc.BootCmd = doc.BootCmd[:last]
	doc.RunCmd = doc.RunCmd[1:]
	return doc
}

// DecodeWriteFilesEntry returns the file that a write_files entry creates. Errors never quote the file's contents.
func DecodeWriteFilesEntry(entry *yaml.Node) (node.File, error) {
	var s rawWriteFile
	if entry.Decode(&s) != nil {
		return node.File{}, errInvalidWriteFiles
	}
	s.Encoding = strings.ToLower(strings.TrimSpace(s.Encoding))
	if strings.HasSuffix(s.Encoding, "64") {
		s.Content = strings.Join(strings.Fields(s.Content), "")
	}
	return s.decode()
}
