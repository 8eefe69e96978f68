package generate

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// Upload is a file of the tree that machines fetch from the user's server.
type Upload struct {
	// Path is in the tree. URL has no login, and no values in its query, which may be a signature.
	Path, URL string
}

// Uploads returns the files that have to be on the server before machines boot: the rendezvous, and what boot configs
// have no room for.
func (r *Result) Uploads() []Upload {
	var all []Upload
	rendezvous := r.Cluster.Spec.Rendezvous
	for _, f := range r.Tree {
		url := rendezvous.URL.V
		if layout.HasDigestInName(f.Path) {
			url = rendezvous.Folder() + strings.TrimPrefix(f.Path, layout.ServedDir)
		} else if _, isProgram := layout.BinaryArchitecture(f.Path); !isProgram {
			continue
		}
		all = append(all, Upload{f.Path, urltext.Hide(url)})
	}
	return all
}

// ScriptFetchReason says which machines fetch Muster's scripts from the user's server, and why. It returns "" if none does.
func (r *Result) ScriptFetchReason() string {
	var names, platforms []string
	for _, m := range r.Machines {
		if len(m.FetchedFiles()) == 0 || m.FetchesBundle() {
			continue
		}
		names = append(names, m.Config.Name)
		if !slices.Contains(platforms, m.Target.Platform.V) {
			platforms = append(platforms, m.Target.Platform.V)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("on %s the boot config of %s has no room for Muster's scripts", problem.Names(platforms), problem.Names(names))
}

// addFetchedFiles adds the files that machines fetch from the user's server, each once.
func (g *generator) addFetchedFiles() {
	added := map[string]bool{}
	for _, m := range g.Machines {
		if m.FetchesBundle() {
			continue
		}
		for _, f := range m.FetchedFiles() {
			if name := layout.FetchedFilePath(plan.FileDigest(f)); !added[name] {
				added[name] = true
				g.add(name, f.Contents)
			}
		}
	}
}
