package snippet

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/render/cloudinit"
	"muster/internal/render/ignition"
	"muster/internal/spec"
)

// origin is the YAML node that a value of spec.SnippetContent comes from.
type origin struct {
	snippet *snippet
	node    *yaml.Node
}

// Content returns the value of spec.Facts.Snippets.
func (set *Set) Content() map[string]spec.SnippetContent {
	content := map[string]spec.SnippetContent{}
	merged := set.each(func(all []*snippet) plan.Snippets { return plan.Snippets{Content: contentOf(all)} })
	for target, snippets := range merged {
		content[target] = snippets.Content
	}
	return content
}

func contentOf(all []*snippet) (content spec.SnippetContent) {
	for _, s := range all {
		content.Add(s.content)
	}
	return content
}

// Claim is the value of problem.List.Claim. It moves a problem that a rule has found in Content to the snippet's line, and
// keeps it until Report.
func (set *Set) Claim(p problem.Problem) bool {
	from, found := set.origins[p.Path]
	if !found {
		return false
	}
	s := from.snippet
	canBeSilenced := p.Severity != problem.Error || p.Accept != ""
	moved := s.placed(from.node, p, canBeSilenced)
	hasOwnLines := from.node.Style&yaml.LiteralStyle != 0 && (s.Source.Set || s.Text.Indent > 0)
	if offset := p.Line - s.Line; offset > 0 && hasOwnLines { // the rule has called LineAt
		moved.Line += offset
		moved.Column = max(1, s.Text.Indent)
	}
	set.claiming.Lock()
	defer set.claiming.Unlock()
	switch {
	case set.reportedTo != nil:
		set.reportedTo.Add(moved)
	case canBeSilenced:
		set.claimed = append(set.claimed, moved)
	default: // so that a collision at the same node is not reported too
		s.add(from.node, p, false)
	}
	return true
}

// at returns the place by which rules refer to a node. It is unknown for a missing node.
func (s *snippet) at(n *yaml.Node) spec.At {
	if n.IsZero() {
		return spec.At{}
	}
	at := s.At
	at.Path += "." + s.paths[n]
	s.set.origins[at.Path] = origin{s, n}
	return at
}

func (s *snippet) textAt(n *yaml.Node, text string) spec.Value[string] {
	return spec.Value[string]{At: s.at(n), V: text, Set: !isEmpty(n), Indent: 1}
}

func (s *snippet) textIn(parent *yaml.Node, key string) spec.Value[string] {
	n := decode.Child(parent, key)
	if isEmpty(n) {
		return spec.Value[string]{}
	}
	return s.textAt(n, n.Value)
}

func (s *snippet) boolIn(parent *yaml.Node, key string) spec.Value[bool] {
	n := decode.Child(parent, key)
	return spec.Value[bool]{At: s.at(n), V: isTrue(n), Set: !isEmpty(n)}
}

// childOrSelf returns the value of a key, or the mapping if it lacks the key.
func childOrSelf(mapping *yaml.Node, key string) *yaml.Node {
	if child := decode.Child(mapping, key); !child.IsZero() {
		return child
	}
	return mapping
}

// fileAt returns a file that has only the path of an entry.
func (s *snippet) fileAt(entry *yaml.Node) spec.File {
	name := childOrSelf(entry, "path")
	return spec.File{At: s.at(entry), Path: s.textAt(name, path.Join("/", name.Value))}
}

func (s *snippet) collectCloudConfig() {
	for _, entry := range items(s.root, "write_files") {
		s.collectWrittenFile(entry)
	}
	for _, command := range s.commands() {
		s.content.Commands = append(s.content.Commands, s.textAt(command, shellLine(command)))
	}
	for _, entry := range items(s.root, "packages") {
		name, _, _ := strings.Cut(lineOf(entry), " ") // a list also has the version
		s.content.Packages = append(s.content.Packages, s.textAt(entry, name))
	}
	s.content.KeepsHostKeys = isFalse(decode.Child(s.root, "ssh_deletekeys"))
}

func (s *snippet) collectWrittenFile(entry *yaml.Node) {
	if decode.Child(entry, "path").Tag != "!!str" { // readFile reports it
		return
	}
	file := s.fileAt(entry)
	file.Owner = s.textIn(entry, "owner")
	file.Owner.V = strings.TrimSuffix(file.Owner.V, ":")
	file.Mode.At = file.At
	written, err := cloudinit.DecodeWriteFilesEntry(withOctalMode(entry))
	if err != nil {
		s.noticef(entry, "check its permissions, encoding and content", "gen cannot decode this file, and so does not check its content")
	} else {
		file.Mode = s.textAt(childOrSelf(entry, "permissions"), fmt.Sprintf("%04o", uint32(written.Mode)))
		file.Contents = s.textAt(childOrSelf(entry, "content"), string(written.Contents))
	}
	if isTrue(decode.Child(entry, "defer")) {
		s.content.Deferred = append(s.content.Deferred, file.At)
	}
	if isTrue(decode.Child(entry, "append")) {
		s.content.Appended = append(s.content.Appended, file.At)
	}
	s.collectFile(file)
}

// withOctalMode returns an entry of write_files whose permissions are octal. For cloud-init, the number 420 is 0644.
func withOctalMode(entry *yaml.Node) *yaml.Node {
	permissions := decode.Child(entry, "permissions")
	var mode int
	if permissions.Tag != "!!int" || permissions.Decode(&mode) != nil {
		return entry
	}
	return overlay(entry, &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{quoted("permissions"), quoted(fmt.Sprintf("%o", mode))}})
}

// collectFile also lists a file in systemd's directory as a unit, because that is how cloud-config defines units.
func (s *snippet) collectFile(file spec.File) {
	s.content.Files = append(s.content.Files, file)
	name, isUnit := strings.CutPrefix(file.Path.V, node.UnitFolder)
	name, dropIn, isDropIn := strings.Cut(name, ".d/")
	if !isUnit || strings.Contains(name, "/") || s.content.IsAppended(file) {
		return
	}
	unit := spec.Unit{At: file.At, Name: file.Path}
	unit.Name.V = name
	switch {
	case isDropIn:
		d := spec.DropIn{At: file.At, Name: file.Path, Contents: file.Contents}
		d.Name.V = dropIn
		unit.DropIns.Items = []spec.DropIn{d}
	case file.Link.V == "/dev/null":
		unit.Mask = spec.Value[bool]{At: file.Link.At, V: true, Set: true}
	default:
		unit.Contents = file.Contents
	}
	s.content.Units = append(s.content.Units, unit)
}

// shellLine returns a command as cloud-init passes it to the shell.
func shellLine(command *yaml.Node) string {
	if command.Kind != yaml.SequenceNode {
		return command.Value
	}
	var words []string
	for _, word := range command.Content {
		words = append(words, shell.QuoteIfNeeded(word.Value))
	}
	return strings.Join(words, " ")
}

func (s *snippet) collectButane() {
	for _, entry := range items(s.root, "storage", "files") {
		s.collectButaneFile(entry)
	}
	for _, entry := range items(s.root, "storage", "links") {
		link := s.fileAt(entry)
		link.Link = s.textIn(entry, "target")
		s.collectFile(link)
	}
	for _, entry := range items(s.root, "storage", "directories") {
		s.content.Directories = append(s.content.Directories, s.fileAt(entry).Path)
	}
	for _, entry := range items(s.root, "systemd", "units") {
		unit := spec.Unit{At: s.at(entry), Name: s.textIn(entry, "name"), Contents: s.textIn(entry, "contents"),
			Enabled: s.boolIn(entry, "enabled"), Mask: s.boolIn(entry, "mask")}
		for _, d := range items(entry, "dropins") {
			dropIn := spec.DropIn{At: s.at(d), Name: s.textIn(d, "name"), Contents: s.textIn(d, "contents")}
			unit.DropIns.Items = append(unit.DropIns.Items, dropIn)
		}
		s.content.Units = append(s.content.Units, unit)
	}
	for _, account := range slices.Concat(items(s.root, "passwd", "users"), items(s.root, "passwd", "groups")) {
		s.content.Accounts = append(s.content.Accounts, decode.Child(account, "name").Value)
	}
	for _, entry := range items(s.root, "storage", "filesystems") {
		if isTrue(decode.Child(entry, "with_mount_unit")) {
			s.content.Mounts = append(s.content.Mounts, s.fileAt(entry).Path)
		}
	}
	for _, argument := range items(s.root, "kernel_arguments", "should_exist") {
		s.content.KernelArguments = append(s.content.KernelArguments, argument.Value)
	}
	s.collectDownloads(s.root)
}

// remoteSource matches the URLs for which Ignition needs a network.
var remoteSource = regexp.MustCompile(`^(?i:https?|tftp|s3|arn|gs):`)

// collectDownloads finds the remote sources of files, CAs, key files and merged configs.
func (s *snippet) collectDownloads(n *yaml.Node) {
	for _, inner := range n.Content {
		s.collectDownloads(inner)
	}
	if source := decode.Child(n, "source"); remoteSource.MatchString(source.Value) {
		s.content.Downloads = append(s.content.Downloads, s.at(source))
	}
}

func (s *snippet) collectButaneFile(entry *yaml.Node) {
	file := s.fileAt(entry)
	file.Mode.At = file.At
	var mode int
	if n := decode.Child(entry, "mode"); !isEmpty(n) && n.Decode(&mode) == nil { // Butane reports other values
		file.Mode = s.textAt(n, fmt.Sprintf("%04o", mode))
	}
	file.Owner = s.textIn(decode.Child(entry, "user"), "name")
	if group := s.textIn(decode.Child(entry, "group"), "name"); group.Set {
		file.Owner = spec.Value[string]{At: file.Owner.Or(group.At), V: cmp.Or(file.Owner.V, "root") + ":" + group.V, Set: true}
	}
	resources := items(entry, "append")
	if contents := decode.Child(entry, "contents"); isEmpty(contents) {
		s.content.Appended = append(s.content.Appended, file.At)
	} else {
		resources = slices.Concat([]*yaml.Node{contents}, resources)
	}
	file.Contents.At = file.At
	if len(resources) == 1 {
		file.Contents = s.textAt(childOrSelf(resources[0], "inline"), "")
	}
	for _, resource := range resources {
		file.Contents.V += s.textOf(resource)
	}
	s.collectFile(file)
}

// textOf returns the text of a Butane resource, or "" if the machine downloads it.
func (s *snippet) textOf(resource *yaml.Node) string {
	if inline := decode.Child(resource, "inline"); !isEmpty(inline) {
		return inline.Value
	}
	data, err := ignition.DecodeDataURL(decode.Child(resource, "source").Value, decode.Child(resource, "compression").Value)
	if err != nil {
		s.noticef(resource, "check its source and compression", "gen cannot decode this file, and so does not check its content")
	}
	return string(data)
}
