package generate

import (
	"muster/internal/base/problem"
	"muster/internal/plan"
)

// fit encodes a machine. The record for gen apply is never the reason why a boot config is too large.
func (g *generator) fit(m plan.Machine) encoded {
	if !g.options.Redacted { // golden files are the same for both forms of the scripts
		if e, hasRoom := attemptCommented(m); hasRoom {
			return e
		}
	}
	e := g.fitScripts(m)
	if !e.tooLarge() || bootsFromSeed(m) {
		return e
	}
	if lean, had := m.WithoutRecord(); had {
		return g.fitScripts(lean)
	}
	return e
}

// fitScripts lets a machine fetch Muster's own files if its boot config is too large for its platform. The user's
// folder comes before the rendezvous binary, because it works with control planes of any version.
func (g *generator) fitScripts(m plan.Machine) encoded {
	complete := attempt(m)
	if !complete.tooLarge() || bootsFromSeed(m) {
		return complete
	}
	lacksFolder := g.Cluster.Spec.Rendezvous.Folder() == ""
	if lacksFolder && m.ReachesBundle(g.Cluster) {
		if bundled := attempt(m.FetchingFromBundle(g.Input.Rendezvous.Scripts)); !bundled.tooLarge() {
			return bundled
		}
	}
	e := attempt(m.FetchingFromFolder(g.Cluster))
	if e.tooLarge() {
		e = attempt(m.FetchingFromFolder(g.Cluster, plan.LastToFetch...))
	}
	if lacksFolder && e.err == nil && !e.tooLarge() { // the problem then has the size that counts
		e = complete
	}
	e.lacksFolder = lacksFolder
	return e
}

func attempt(m plan.Machine) encoded {
	doc, err := encodeAs(m, m.Config)
	if err != nil {
		return encoded{machine: m, err: err}
	}
	return encoded{machine: m, doc: doc, size: len(doc.Files[0].Data)}
}

func (e encoded) tooLarge() bool { return e.err == nil && !fits(e.machine, e.size) }

// tellOfBundle names the workers that fetch their scripts from the rendezvous. gen cannot know its version in a cluster that
// is already running.
func (g *generator) tellOfBundle() {
	var names []string
	var at problem.At
	for _, m := range g.Machines {
		if m.FetchesBundle() && !m.Target.IsControlPlane() {
			names = append(names, m.Config.Name)
			at = at.Or(m.Target.Platform.At)
		}
	}
	if len(names) > 0 {
		g.problems.Noticef(at, "the boot config of %s has no room for Muster's scripts, so they are fetched from a control plane, before "+
			"packages and commands: if another version of gen created the cluster, update its rendezvous first (gen rendezvous), or set "+
			"rendezvous.filesURL", problem.Names(names))
	}
}
