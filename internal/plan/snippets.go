package plan

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"muster/internal/node"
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
}

// planSnippets follows all files. Snippets run before the first-boot steps, which fetch the keys of package sources. A source
// without its key would make their apt-get update fail.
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
		m.config.Files[i].AfterSnippets = isSource && bytes.Contains(f.Contents, []byte(manager.keys))
	}
}
