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

// valueOrigin identifies the snippet and YAML node that a value in spec.SnippetContent comes from.
type valueOrigin struct {
	snippet *snippet
	node    *yaml.Node
}

// ContentByTarget returns the files, units and commands that each target's snippets define, for use as
// spec.Facts.Snippets.
func (set *Set) ContentByTarget() map[string]spec.SnippetContent {
	content := map[string]spec.SnippetContent{}
	merged := set.buildPerTarget(func(all []*snippet) plan.Snippets { return plan.Snippets{Content: combineContent(all)} })
	for target, snippets := range merged {
		content[target] = snippets.Content
	}
	return content
}

func combineContent(all []*snippet) (content spec.SnippetContent) {
	for _, s := range all {
		content.Add(s.content)
	}
	return content
}

// ClaimProblem is the callback for problem.List.Claim. If a validation rule has found the problem in a snippet's
// content, it moves the problem to the snippet's line, holds it until ReportProblems, and returns true.
func (set *Set) ClaimProblem(p problem.Problem) bool {
	from, found := set.origins[p.Path]
	if !found {
		return false
	}
	s := from.snippet
	canBeSilenced := p.Severity != problem.Error || p.Accept != ""
	moved := s.locateProblem(from.node, p, canBeSilenced)
	hasOwnLines := from.node.Style&yaml.LiteralStyle != 0 && (s.Source.Set || s.Text.Indent > 0)
	if offset := p.Line - s.Line; offset > 0 && hasOwnLines { // the rule has used LineAt to point at a line inside the value
		moved.Line += offset
		moved.Column = max(1, s.Text.Indent)
	}
	set.claimMutex.Lock()
	defer set.claimMutex.Unlock()
	switch {
	case set.reportedTo != nil:
		set.reportedTo.Add(moved)
	case canBeSilenced:
		set.claimedProblems = append(set.claimedProblems, moved)
	default: // addProblem keeps one problem per node, so a collision at this node is not reported too
		s.addProblem(from.node, p, false)
	}
	return true
}

// registerPosition returns the position that validation rules use for a YAML node, and records it for ClaimProblem. It
// returns the zero value for a missing node.
func (s *snippet) registerPosition(n *yaml.Node) spec.At {
	if n.IsZero() {
		return spec.At{}
	}
	at := s.At
	at.Path += "." + s.paths[n]
	s.set.origins[at.Path] = valueOrigin{s, n}
	return at
}

func (s *snippet) stringValueAt(n *yaml.Node, text string) spec.Value[string] {
	return spec.Value[string]{At: s.registerPosition(n), V: text, Set: !isEmpty(n), Indent: 1}
}

func (s *snippet) childStringValue(parent *yaml.Node, key string) spec.Value[string] {
	n := decode.LookupNode(parent, key)
	if isEmpty(n) {
		return spec.Value[string]{}
	}
	return s.stringValueAt(n, n.Value)
}

func (s *snippet) childBoolValue(parent *yaml.Node, key string) spec.Value[bool] {
	n := decode.LookupNode(parent, key)
	return spec.Value[bool]{At: s.registerPosition(n), V: isTrue(n), Set: !isEmpty(n)}
}

// childOrSelf returns the value of a key, or the mapping itself if the key is missing.
func childOrSelf(mapping *yaml.Node, key string) *yaml.Node {
	if child := decode.LookupNode(mapping, key); !child.IsZero() {
		return child
	}
	return mapping
}

// newFileFromEntry returns a spec.File for a snippet's file entry, with only the path and the position set.
func (s *snippet) newFileFromEntry(entry *yaml.Node) spec.File {
	name := childOrSelf(entry, "path")
	return spec.File{At: s.registerPosition(entry), Path: s.stringValueAt(name, path.Join("/", name.Value))}
}

func (s *snippet) collectCloudConfig() {
	for _, entry := range listItems(s.root, "write_files") {
		s.collectWriteFilesEntry(entry)
	}
	for _, command := range s.commands() {
		s.content.Commands = append(s.content.Commands, s.stringValueAt(command, shellCommandLine(command)))
	}
	for _, entry := range listItems(s.root, "packages") {
		name, _, _ := strings.Cut(flattenToLine(entry), " ") // an entry may be a [name, version] list
		s.content.Packages = append(s.content.Packages, s.stringValueAt(entry, name))
	}
	s.content.KeepsHostKeys = isFalse(decode.LookupNode(s.root, "ssh_deletekeys"))
}

func (s *snippet) collectWriteFilesEntry(entry *yaml.Node) {
	if decode.LookupNode(entry, "path").Tag != "!!str" { // checkWriteFilesEntry reports the missing path
		return
	}
	file := s.newFileFromEntry(entry)
	file.Owner = s.childStringValue(entry, "owner")
	file.Owner.V = strings.TrimSuffix(file.Owner.V, ":")
	file.Mode.At = file.At
	written, err := cloudinit.DecodeWriteFilesEntry(withOctalMode(entry))
	if err != nil {
		s.noticef(entry, "check its permissions, encoding and content", "gen cannot decode this file, and so does not check its content")
	} else {
		file.Mode = s.stringValueAt(childOrSelf(entry, "permissions"), fmt.Sprintf("%04o", uint32(written.Mode)))
		file.Contents = s.stringValueAt(childOrSelf(entry, "content"), string(written.Contents))
	}
	if isTrue(decode.LookupNode(entry, "defer")) {
		s.content.Deferred = append(s.content.Deferred, file.At)
	}
	if isTrue(decode.LookupNode(entry, "append")) {
		s.content.Appended = append(s.content.Appended, file.At)
	}
	s.collectFile(file)
}

// withOctalMode returns a write_files entry with integer permissions converted to an octal string. cloud-init reads
// the number 420 as 0644.
func withOctalMode(entry *yaml.Node) *yaml.Node {
	permissions := decode.LookupNode(entry, "permissions")
	var mode int
	if permissions.Tag != "!!int" || permissions.Decode(&mode) != nil {
		return entry
	}
	return mergeYAMLNodes(entry, &yaml.Node{Kind: yaml.MappingNode,
		Content: []*yaml.Node{newQuotedScalar("permissions"), newQuotedScalar(fmt.Sprintf("%o", mode))}})
}

// collectFile adds a file to the snippet's content. A file in systemd's unit directory is also added as a unit,
// because cloud-config defines units as files.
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

// shellCommandLine returns a command in the form that cloud-init passes to the shell.
func shellCommandLine(command *yaml.Node) string {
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
	for _, entry := range listItems(s.root, "storage", "files") {
		s.collectButaneFile(entry)
	}
	for _, entry := range listItems(s.root, "storage", "links") {
		link := s.newFileFromEntry(entry)
		link.Link = s.childStringValue(entry, "target")
		s.collectFile(link)
	}
	for _, entry := range listItems(s.root, "storage", "directories") {
		s.content.Directories = append(s.content.Directories, s.newFileFromEntry(entry).Path)
	}
	for _, entry := range listItems(s.root, "systemd", "units") {
		unit := spec.Unit{At: s.registerPosition(entry), Name: s.childStringValue(entry, "name"),
			Contents: s.childStringValue(entry, "contents"),
			Enabled:  s.childBoolValue(entry, "enabled"), Mask: s.childBoolValue(entry, "mask")}
		for _, d := range listItems(entry, "dropins") {
			dropIn := spec.DropIn{At: s.registerPosition(d), Name: s.childStringValue(d, "name"),
				Contents: s.childStringValue(d, "contents")}
			unit.DropIns.Items = append(unit.DropIns.Items, dropIn)
		}
		s.content.Units = append(s.content.Units, unit)
	}
	for _, account := range slices.Concat(listItems(s.root, "passwd", "users"), listItems(s.root, "passwd", "groups")) {
		s.content.Accounts = append(s.content.Accounts, decode.LookupNode(account, "name").Value)
	}
	for _, entry := range listItems(s.root, "storage", "filesystems") {
		if isTrue(decode.LookupNode(entry, "with_mount_unit")) {
			s.content.Mounts = append(s.content.Mounts, s.newFileFromEntry(entry).Path)
		}
	}
	for _, argument := range listItems(s.root, "kernel_arguments", "should_exist") {
		s.content.KernelArguments = append(s.content.KernelArguments, argument.Value)
	}
	s.collectDownloads(s.root)
}

// remoteSourcePattern matches the URLs that Ignition fetches over the network.
var remoteSourcePattern = regexp.MustCompile(`^(?i:https?|tftp|s3|arn|gs):`)

// collectDownloads records the remote sources of the snippet's files, CAs, key files and merged configs.
func (s *snippet) collectDownloads(n *yaml.Node) {
	for _, inner := range n.Content {
		s.collectDownloads(inner)
	}
	if source := decode.LookupNode(n, "source"); remoteSourcePattern.MatchString(source.Value) {
		s.content.Downloads = append(s.content.Downloads, s.registerPosition(source))
	}
}

func (s *snippet) collectButaneFile(entry *yaml.Node) {
	file := s.newFileFromEntry(entry)
	file.Mode.At = file.At
	var mode int
	if n := decode.LookupNode(entry, "mode"); !isEmpty(n) && n.Decode(&mode) == nil { // Butane reports a mode that is not a number
		file.Mode = s.stringValueAt(n, fmt.Sprintf("%04o", mode))
	}
	file.Owner = s.childStringValue(decode.LookupNode(entry, "user"), "name")
	if group := s.childStringValue(decode.LookupNode(entry, "group"), "name"); group.Set {
		file.Owner = spec.Value[string]{At: file.Owner.Or(group.At), V: cmp.Or(file.Owner.V, "root") + ":" + group.V, Set: true}
	}
	resources := listItems(entry, "append")
	if contents := decode.LookupNode(entry, "contents"); isEmpty(contents) {
		s.content.Appended = append(s.content.Appended, file.At)
	} else {
		resources = slices.Concat([]*yaml.Node{contents}, resources)
	}
	file.Contents.At = file.At
	if len(resources) == 1 {
		file.Contents = s.stringValueAt(childOrSelf(resources[0], "inline"), "")
	}
	for _, resource := range resources {
		file.Contents.V += s.decodeButaneResource(resource)
	}
	s.collectFile(file)
}

// decodeButaneResource returns the contents of a Butane resource, or "" if the machine downloads them.
func (s *snippet) decodeButaneResource(resource *yaml.Node) string {
	if inline := decode.LookupNode(resource, "inline"); !isEmpty(inline) {
		return inline.Value
	}
	data, err := ignition.DecodeDataURL(decode.LookupNode(resource, "source").Value, decode.LookupNode(resource, "compression").Value)
	if err != nil {
		s.noticef(resource, "check its source and compression", "gen cannot decode this file, and so does not check its content")
	}
	return string(data)
}
