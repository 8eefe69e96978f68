package spec

import (
	"slices"
	"strings"

	"muster/internal/decode"
)

// SnippetContent holds the contents of a machine's cloud-config or Butane snippets, converted to the spec's types.
// Rules and derived values read it through AllFiles, AllUnits and AllCommands. cloud-init or Ignition creates these
// items, so a plan must not create them again. The shared types mean that no rule is written twice, and that a mistake
// has the same severity in a snippet as in the spec.
//
// Each value has a path such as spec.cloudConfig[0].runcmd[2], and the line number of the snippet's entry in the spec.
// Package snippet maps problems at such paths to the line in the snippet itself.
type SnippetContent struct {
	// Files never have a Source. Files that the machine downloads have empty contents.
	Files       []File
	Directories []Value[string]
	Units       []Unit
	// Commands run before all of Muster's steps.
	Commands []Value[string]
	Packages []Value[string]
	// Accounts are the users and groups that Ignition creates before it writes files.
	Accounts []string
	// Appended identifies the files that are appended to an existing file. Deferred identifies the files that
	// cloud-init writes after it has created users and installed packages.
	Appended, Deferred []At
	// Downloads are the positions of the sources that Ignition fetches over the network.
	Downloads []At
	// Mounts are the mount points for which Butane generates mount units.
	Mounts          []Value[string]
	KernelArguments []string
	// KeepsHostKeys is true if a snippet sets ssh_deletekeys: false.
	KeepsHostKeys bool
}

// Add merges a later snippet into the content.
func (c *SnippetContent) Add(later SnippetContent) {
	for _, file := range later.Files {
		if !later.IsAppended(file) {
			c.Files = slices.DeleteFunc(c.Files, func(earlier File) bool { return earlier.Path.V == file.Path.V })
		}
		c.Files = append(c.Files, file)
	}
	for _, unit := range later.Units {
		i := slices.IndexFunc(c.Units, func(earlier Unit) bool { return earlier.Name.V == unit.Name.V })
		if i < 0 {
			c.Units = append(c.Units, unit)
			continue
		}
		kept := slices.DeleteFunc(slices.Clone(c.Units[i].DropIns.Items), func(earlier DropIn) bool {
			return slices.ContainsFunc(unit.DropIns.Items, func(d DropIn) bool { return d.Name.V == earlier.Name.V })
		})
		c.Units[i] = decode.Merge(c.Units[i], unit)
		c.Units[i].DropIns.Items = append(kept, unit.DropIns.Items...)
	}
	c.Directories = append(c.Directories, later.Directories...)
	c.Commands = append(c.Commands, later.Commands...)
	c.Packages = append(c.Packages, later.Packages...)
	c.Accounts = append(c.Accounts, later.Accounts...)
	c.Appended = append(c.Appended, later.Appended...)
	c.Deferred = append(c.Deferred, later.Deferred...)
	c.Downloads = append(c.Downloads, later.Downloads...)
	c.Mounts = append(c.Mounts, later.Mounts...)
	c.KernelArguments = append(c.KernelArguments, later.KernelArguments...)
	c.KeepsHostKeys = c.KeepsHostKeys || later.KeepsHostKeys
}

// IsAppended reports whether the snippet appends f to an existing file.
func (c SnippetContent) IsAppended(f File) bool { return slices.Contains(c.Appended, f.At) }

// IsDeferred reports whether cloud-init writes f only after it has created users and installed packages.
func (c SnippetContent) IsDeferred(f File) bool { return slices.Contains(c.Deferred, f.At) }

// asScope converts the content to a Scope, so that scope rules can check it.
func (c SnippetContent) asScope() (s Scope) {
	s.Files.Items = c.Files
	s.Units.Items = c.Units
	s.Commands.BeforeMounts.Items = c.Commands
	return s
}

// AllFiles returns the machine's files from the spec and from snippets.
func (t Target) AllFiles() []File { return slices.Concat(t.Files.Items, t.FromSnippets.Files) }

// AllPaths returns the paths of AllFiles, and the directories that snippets create.
func (t Target) AllPaths() (paths []Value[string]) {
	for _, file := range t.AllFiles() {
		paths = append(paths, file.Path)
	}
	return append(paths, t.FromSnippets.Directories...)
}

// AllUnits returns the machine's units from the spec and from snippets.
func (t Target) AllUnits() []Unit { return slices.Concat(t.Units.Items, t.FromSnippets.Units) }

// AllCommands returns the machine's commands from snippets and from the spec, in the order in which they run.
func (t Target) AllCommands() []Value[string] {
	return slices.Concat(t.FromSnippets.Commands, t.Commands.All())
}

// CommandsBeforeMounts returns the machine's commands that run before system.mounts is mounted.
func (t Target) CommandsBeforeMounts() []Value[string] {
	return slices.Concat(t.FromSnippets.Commands, t.Commands.BeforeMounts.Items)
}

// CommandsBeforeKubeadm returns the machine's commands that run before kubeadm.
func (t Target) CommandsBeforeKubeadm() []Value[string] {
	return slices.Concat(t.FromSnippets.Commands, t.Commands.BeforeKubeadm())
}

// AllTexts returns the text of all of the machine's commands, files and units. readContents returns a file's contents.
func (t Target) AllTexts(readContents func(File) string) (texts []string) {
	for _, command := range t.AllCommands() {
		texts = append(texts, command.V)
	}
	for _, file := range t.AllFiles() {
		texts = append(texts, readContents(file))
	}
	for _, unit := range t.AllUnits() {
		for _, text := range unit.allContents() {
			texts = append(texts, text.V)
		}
	}
	return texts
}

// IsInSnippet reports whether a position is inside a cloud-config or Butane snippet.
func IsInSnippet(at At) bool {
	return strings.Contains(at.Path, ".cloudConfig[") || strings.Contains(at.Path, ".butane[")
}
