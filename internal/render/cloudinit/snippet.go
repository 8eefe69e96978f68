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

// A snippet is a part of the one cloud-config, because cloud-init lets a second one replace the lists of the first. Its lines
// are between these two, so that they can be read back. A key that Muster has written already is a comment there.
const (
	snippetStartMarker = "# From the spec's cloudConfig:\n"
	snippetEndMarker   = "# End of cloudConfig.\n"
)

// SharedListKeys are the keys to which both Muster and a snippet add items, in their order in user-data.
var SharedListKeys = []string{"write_files", "users", "bootcmd", "runcmd"}

// MarshalSnippet writes a mapping as the contents of a node.Snippet: in ASCII and block style, with SharedListKeys first.
// None of these may be empty.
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
			ascii = fmt.Appendf(ascii, `\U%08X`, r) // restyled has put it in double quotes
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

// normalizeYAMLStyle returns a copy of a tree. Words without quotes stay so, because cloud-init reads YAML 1.1, where no is a boolean. It
// fails on a bare = or <<.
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

// anyUnsharedKey stands for all keys but SharedListKeys.
const anyUnsharedKey = ""

// appendSnippet writes the lines that the snippet has for a key. begun is true if that list has its key already.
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

// splitSnippet is the inverse of appendSnippet. numbers has the line of the document for each line of the snippet.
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

// LineInSnippet returns the line of the snippet that a line of plain user-data is, or 0. Both count from 1.
func LineInSnippet(userData []byte, line int) int {
	_, _, numbers := splitSnippet(userData)
	return slices.Index(numbers, line) + 1
}

// deferredFileSuffix is behind the name of a file with node.File.AfterSnippets until then. apt ignores such a file without a word.
const deferredFileSuffix = ".muster.disabled"

var activateDeferredFilesCommand = shellCommand(`for file; do mv -fT "$file`+deferredFileSuffix+`" "$file"; done`, "release")

// rerunSnippetModulesCommand follows repairScript. If that makes cloud-init repeat Muster's modules, it repeats the snippet's too, except
// the one that formats disks.
var rerunSnippetModulesCommand = shellCommand(`cd /var/lib/cloud/instance/sem && [ ! -e config_scripts_user ] && [ ! -e "$1" ] || exit 0
find . \( -name 'config_*' -o -name update_sources \) ! -name config_disk_setup ! -name 'config_scripts_*' -delete
`, "repeat")

// withSnippet adds a machine's snippet, and the commands that go with one.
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

// withoutSnippet is the inverse of withSnippet. It leaves commands that it does not know for readBoot to refuse.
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

// DecodeWriteFilesEntry returns what an entry of write_files writes. An error shows no contents.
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
