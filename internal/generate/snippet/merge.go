package snippet

import (
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/render/cloudinit"
)

// cloud-init makes one script of runcmd. Each snippet gets a shell of its own in it, so that neither exit, set -e nor a
// syntax error keeps Muster from starting.
const (
	shellEnd   = "END_OF_MUSTER_SNIPPET"
	shellStart = "sh /dev/fd/9 9<<'" + shellEnd + "' || echo 'muster: the runcmd of a snippet has failed' >&2"
)

// mergeCloudConfig returns one snippet, or none if nothing is left of them.
func mergeCloudConfig(all []*snippet) []node.Snippet {
	merged := &yaml.Node{Kind: yaml.MappingNode}
	for i, s := range all {
		merged = overlay(merged, s.forMerging())
		s.checkUsersOf(all[:i])
	}
	if len(merged.Content) == 0 {
		return nil
	}
	last := all[len(all)-1]
	contents, err := cloudinit.MarshalSnippet(merged)
	var read yaml.Node
	t := tracer{all, map[int]node.Origin{}}
	if err != nil || yaml.Unmarshal(contents, &read) != nil || !t.trace(merged, read.Content[0]) {
		last.errorf(last.root, "put its unusual values in double quotes", "the merged snippets cannot be written without a change")
		return nil
	}
	return []node.Snippet{{Contents: contents, Lines: t.lines}}
}

func (s *snippet) forMerging() *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	reboot := s.finalReboot()
	isIgnored := func(item *yaml.Node) bool { return isEmpty(item) || item == reboot }
	for key, value := range decode.Pairs(s.root) {
		isShared := slices.Contains(cloudinit.SharedListKeys, key.Value)
		if isShared {
			value = &yaml.Node{Kind: yaml.SequenceNode, Content: slices.DeleteFunc(slices.Clone(value.Content), isIgnored)}
		}
		if s.ignoresKey(key.Value, value) || (isShared && isEmpty(value)) {
			continue
		}
		if key.Value == "runcmd" {
			value.Content = slices.Concat([]*yaml.Node{quoted(shellStart)}, value.Content, []*yaml.Node{quoted(shellEnd)})
		}
		out.Content = append(out.Content, key, value)
	}
	return out
}

func quoted(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: yaml.DoubleQuotedStyle, Value: text}
}

// positional are the lists whose items mean something by their position, such as the words of a command.
var positional = []string{"mount_default_fields", "layout", "command", "exec_args", "service_reload_command", "condition"}

// overlay joins lists and mappings. Of other values the later one wins. Neither argument is changed.
func overlay(earlier, later *yaml.Node) *yaml.Node {
	switch {
	case later.Tag == "!!null" && !earlier.IsZero():
		return earlier
	case earlier.Kind != later.Kind || later.Kind == yaml.ScalarNode:
		return later
	case later.Kind == yaml.SequenceNode:
		return &yaml.Node{Kind: yaml.SequenceNode, Content: slices.Concat(earlier.Content, later.Content)}
	}
	out := &yaml.Node{Kind: yaml.MappingNode}
	for key, value := range decode.Pairs(earlier) {
		if decode.Child(later, key.Value).IsZero() {
			out.Content = append(out.Content, key, value)
		}
	}
	for key, value := range decode.Pairs(later) {
		if !slices.Contains(positional, key.Value) {
			value = overlay(decode.Child(earlier, key.Value), value)
		}
		out.Content = append(out.Content, key, value)
	}
	return out
}

func (s *snippet) checkUsersOf(earlier []*snippet) {
	for _, p := range s.parts {
		for _, other := range earlier {
			if strings.HasPrefix(p.name, "user:") && slices.ContainsFunc(other.parts, func(o part) bool { return o.name == p.name }) {
				s.warnf(p.at, "define the user in one snippet", "an earlier snippet has this user too, and cloud-init prefers its settings")
			}
		}
	}
}

// tracer finds the origins of the lines of merged snippets.
type tracer struct {
	all   []*snippet
	lines map[int]node.Origin
}

// trace reports whether a tree was read back as it was meant.
func (t tracer) trace(meant, read *yaml.Node) bool {
	if meant.Kind != read.Kind || len(meant.Content) != len(read.Content) || (meant.Value != read.Value && meant.Tag != "!!null") {
		return false
	}
	if meant.Kind == yaml.ScalarNode {
		t.note(meant, read)
	}
	for key, value := range decode.Pairs(meant) {
		if !t.trace(value, decode.Child(read, key.Value)) {
			return false
		}
	}
	return slices.EqualFunc(items(meant), items(read), t.trace)
}

func (t tracer) note(meant, read *yaml.Node) {
	i := slices.IndexFunc(t.all, func(s *snippet) bool { return s.paths[meant] != "" })
	if i < 0 {
		return
	}
	at := t.all[i].place(meant)
	lines := 1
	if meant.Style&read.Style&yaml.LiteralStyle != 0 {
		lines += strings.Count(meant.Value, "\n")
	}
	for n := range lines {
		t.lines[read.Line+n] = node.Origin{Source: t.all[i].Source.V, Path: at.Path, Line: at.Line + n, Column: at.Column}
	}
}
