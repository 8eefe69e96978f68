package plan

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/spec"
)

// SnippetsFile tells gen apply what a machine's snippets were: their Digest, and a line for each of their Parts. It is secret,
// because a digest helps to guess a password.
const SnippetsFile = etcFolder + "/snippets"

// Snippets are the cloud-config or Butane of one machine.
type Snippets struct {
	Merged []node.Snippet
	// Digest does not depend on comments, line ends or the names of files. Machines keep it, so later releases have to
	// compute the same.
	Digest string
	// Parts are what the snippets make: paths, unit:NAME, user:NAME, mount:PATH, and key:KEY for the image's own user.
	Parts []string
	// Content is what rules and derived values read.
	Content spec.SnippetContent
}

// withSnippets sets FromSnippets in each target.
func (in Input) withSnippets(targets []spec.Target) []spec.Target {
	for i, t := range targets {
		targets[i].FromSnippets = in.Snippets[t.At.Path].Content
	}
	return targets
}

// AllFiles returns the files and unit files of the plan and of the snippets.
func (m Machine) AllFiles() []node.File {
	files := slices.Clone(m.Config.Files)
	for _, u := range m.Config.Units {
		files = append(files, u.Files()...)
	}
	for _, f := range m.Target.FromSnippets.Files {
		files = append(files, node.File{Path: f.Path.V, Contents: []byte(f.Contents.V), At: f.Path.At})
	}
	for _, u := range m.Target.FromSnippets.Units {
		files = append(files, node.Unit{Name: u.Name.V, Contents: u.Contents.V, DropIns: unitDropIns(u), At: u.At}.Files()...)
	}
	return files
}

// DisablesOtherPackageSources reports whether the first boot disables the package sources of the image and of snippets.
func (m Machine) DisablesOtherPackageSources() bool { return m.mirrorsSystem }

// planSnippets follows all files. Snippets run before the first-boot steps, which fetch the keys of package sources. A source
// without its key would make their apt-get update fail. The runtime's configuration is also written after them, because
// many snippets follow kubeadm guides that replace it.
func (m *machine) planSnippets() {
	own := m.Input.Snippets[m.At.Path]
	if len(own.Merged) == 0 {
		return
	}
	m.config.Snippets = own.Merged
	lines := append([]string{own.Digest}, own.Parts...)
	m.addFile(node.File{Path: SnippetsFile, Mode: 0o600, Contents: []byte(strings.Join(lines, "\n") + "\n")})
	manager := packageManagers[m.profile.Packages.Manager.V]
	for i, f := range m.config.Files {
		isSource := slices.ContainsFunc(manager.sources, func(pattern string) bool {
			matches, _ := path.Match(pattern, f.Path) // the patterns are well formed
			return matches
		})
		isRuntimeConfig := f.Path == m.runtime.Config && m.profile.Format.V == "cloud-init"
		m.config.Files[i].AfterSnippets = isRuntimeConfig || (isSource && bytes.Contains(f.Contents, []byte(manager.keys)))
	}
}
