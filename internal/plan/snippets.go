package plan

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/spec"
)

// SnippetsFile describes a machine's snippets for gen apply: Snippets.Digest on the first line, then one line for each
// of Snippets.Parts. Only root can read the file, because the digest could help to guess a password.
const SnippetsFile = etcFolder + "/snippets"

// Snippets holds the user's cloud-config or Butane snippets for one machine.
type Snippets struct {
	Merged []node.Snippet
	// Digest identifies the snippets, ignoring comments, line endings and file names. Machines store the digest, so
	// later releases must compute the same value.
	Digest string
	// Parts lists what the snippets create: file paths, unit:NAME, user:NAME, mount:PATH, and key:KEY for the image's
	// default user.
	Parts []string
	// Content is the parsed content of the snippets, for use by validation rules and derived values.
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

// DisablesOtherPackageSources reports whether the first boot disables the package sources of the OS image and of
// snippets.
func (m Machine) DisablesOtherPackageSources() bool { return m.mirrorsSystem }

// planSnippets adds the user's snippets, and must run after all other files are added. It defers some files until the
// snippets have run. Package sources are deferred because their keys are downloaded by later first-boot steps, and a
// source without its key would make a snippet's apt-get update fail. The container runtime's configuration is deferred
// because many snippets follow kubeadm guides that overwrite it.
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
