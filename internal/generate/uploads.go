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

// Upload is a generated file that machines download from the user's web server.
type Upload struct {
	// Path is relative to the output directory. URL has its credentials and query values hidden, because they may be
	// secret.
	Path, URL string
}

// Uploads returns the files that must be on the user's web server before machines boot: the rendezvous binary, and the
// files that do not fit into the boot configs.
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

// ScriptFetchReason returns a message that explains which machines download Muster's scripts from the user's web
// server, and why. It returns "" if no machine does.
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

// addFetchedFiles adds the files that machines download from the user's web server to the output, without duplicates.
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
