package snippet

import (
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/render/cloudinit"
)

// cloud-init joins all runcmd entries into one script. subshellStart and subshellEnd run each snippet's entries in a
// separate shell, so that an exit, a set -e or a syntax error in a snippet cannot prevent Muster from starting.
const (
	subshellEnd   = "END_OF_MUSTER_SNIPPET"
	subshellStart = "sh /dev/fd/9 9<<'" + subshellEnd + "' || echo 'muster: the runcmd of a snippet has failed' >&2"
)

// mergeCloudConfig merges cloud-config snippets into a single snippet. It returns nil if the result is empty.
func mergeCloudConfig(all []*snippet) []node.Snippet {
	merged := &yaml.Node{Kind: yaml.MappingNode}
	for i, s := range all {
		merged = mergeYAMLNodes(merged, s.prepareForMerge())
		s.warnAboutDuplicateUsers(all[:i])
	}
	if len(merged.Content) == 0 {
		return nil
	}
	last := all[len(all)-1]
	contents, err := cloudinit.MarshalSnippet(merged)
	var read yaml.Node
	t := lineOriginTracer{all, map[int]node.Origin{}}
	if err != nil || yaml.Unmarshal(contents, &read) != nil || !t.checkRoundTripAndRecordLines(merged, read.Content[0]) {
		last.errorf(last.root, "put its unusual values in double quotes", "the merged snippets cannot be written without a change")
		return nil
	}
	return []node.Snippet{{Contents: contents, Lines: t.lines}}
}

func (s *snippet) prepareForMerge() *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode}
	reboot := s.trailingRebootCommand()
	isIgnored := func(item *yaml.Node) bool { return isEmpty(item) || item == reboot }
	for key, value := range decode.MappingEntries(s.root) {
		isShared := slices.Contains(cloudinit.SharedListKeys, key.Value)
		if isShared {
			value = &yaml.Node{Kind: yaml.SequenceNode, Content: slices.DeleteFunc(slices.Clone(value.Content), isIgnored)}
		}
		if s.isIgnoredKey(key.Value, value) || (isShared && isEmpty(value)) {
			continue
		}
		if key.Value == "runcmd" {
			value.Content = slices.Concat([]*yaml.Node{newQuotedScalar(subshellStart)}, value.Content,
				[]*yaml.Node{newQuotedScalar(subshellEnd)})
		}
		out.Content = append(out.Content, key, value)
	}
	return out
}

func newQuotedScalar(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: yaml.DoubleQuotedStyle, Value: text}
}

// positionalListKeys are the keys of lists in which an item's index matters, such as a command's arguments. Merging
// replaces these lists instead of concatenating them.
var positionalListKeys = []string{"mount_default_fields", "layout", "command", "exec_args", "service_reload_command", "condition"}

// mergeYAMLNodes concatenates lists and merges mappings recursively. For other values, later overrides earlier. The
// arguments are not modified.
func mergeYAMLNodes(earlier, later *yaml.Node) *yaml.Node {
	switch {
	case later.Tag == "!!null" && !earlier.IsZero():
		return earlier
	case earlier.Kind != later.Kind || later.Kind == yaml.ScalarNode:
		return later
	case later.Kind == yaml.SequenceNode:
		return &yaml.Node{Kind: yaml.SequenceNode, Content: slices.Concat(earlier.Content, later.Content)}
	}
	out := &yaml.Node{Kind: yaml.MappingNode}
	for key, value := range decode.MappingEntries(earlier) {
		if decode.LookupNode(later, key.Value).IsZero() {
			out.Content = append(out.Content, key, value)
		}
	}
	for key, value := range decode.MappingEntries(later) {
		if !slices.Contains(positionalListKeys, key.Value) {
			value = mergeYAMLNodes(decode.LookupNode(earlier, key.Value), value)
		}
		out.Content = append(out.Content, key, value)
	}
	return out
}

func (s *snippet) warnAboutDuplicateUsers(earlier []*snippet) {
	for _, p := range s.resources {
		for _, other := range earlier {
			if strings.HasPrefix(p.name, "user:") &&
				slices.ContainsFunc(other.resources, func(o resource) bool { return o.name == p.name }) {
				s.warnf(p.at, "define the user in one snippet", "an earlier snippet has this user too, and cloud-init prefers its settings")
			}
		}
	}
}

// lineOriginTracer maps each line of the merged cloud-config to the snippet and line that it comes from.
type lineOriginTracer struct {
	snippets []*snippet
	lines    map[int]node.Origin
}

// checkRoundTripAndRecordLines reports whether a YAML tree is unchanged after encoding and decoding, and records the origin of each
// line.
func (t lineOriginTracer) checkRoundTripAndRecordLines(meant, read *yaml.Node) bool {
	if meant.Kind != read.Kind || len(meant.Content) != len(read.Content) || (meant.Value != read.Value && meant.Tag != "!!null") {
		return false
	}
	if meant.Kind == yaml.ScalarNode {
		t.recordLineOrigins(meant, read)
	}
	for key, value := range decode.MappingEntries(meant) {
		if !t.checkRoundTripAndRecordLines(value, decode.LookupNode(read, key.Value)) {
			return false
		}
	}
	return slices.EqualFunc(listItems(meant), listItems(read), t.checkRoundTripAndRecordLines)
}

func (t lineOriginTracer) recordLineOrigins(meant, read *yaml.Node) {
	i := slices.IndexFunc(t.snippets, func(s *snippet) bool { return s.paths[meant] != "" })
	if i < 0 {
		return
	}
	at := t.snippets[i].nodePosition(meant)
	lines := 1
	if meant.Style&read.Style&yaml.LiteralStyle != 0 {
		lines += strings.Count(meant.Value, "\n")
	}
	for n := range lines {
		t.lines[read.Line+n] = node.Origin{Source: t.snippets[i].Source.V, Path: at.Path, Line: at.Line + n, Column: at.Column}
	}
}
