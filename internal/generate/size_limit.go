package generate

import (
	"muster/internal/base/problem"
	"muster/internal/plan"
)

// encodeWithinSizeLimit encodes a machine's boot config, and shrinks it if it exceeds the platform's size limit. As a
// last resort it drops the record that the first boot writes for gen apply.
func (g *generator) encodeWithinSizeLimit(m plan.Machine) encoded {
	if !g.options.Redacted { // golden files do not depend on whether the scripts have comments
		if e, hasRoom := tryEncodeWithComments(m); hasRoom {
			return e
		}
	}
	e := g.encodeWithFetchFallback(m)
	if !e.isTooLarge() || bootsFromSeed(g.Cluster, m) {
		return e
	}
	if lean, had := m.WithoutRecord(); had {
		return g.encodeWithFetchFallback(lean)
	}
	return e
}

// encodeWithFetchFallback encodes a machine. If the boot config exceeds the platform's size limit, the machine
// downloads Muster's built-in files instead of embedding them. The user's web server is preferred to the rendezvous
// binary as their source, because it works with control planes of any version.
func (g *generator) encodeWithFetchFallback(m plan.Machine) encoded {
	complete := tryEncode(m)
	if !complete.isTooLarge() || bootsFromSeed(g.Cluster, m) {
		return complete
	}
	lacksFilesURL := g.Cluster.Spec.Rendezvous.Folder() == ""
	if lacksFilesURL && m.CanFetchBundle(g.Cluster) {
		if bundled := tryEncode(m.WithFetchFromBundle(g.Input.Rendezvous.Scripts)); !bundled.isTooLarge() {
			return bundled
		}
	}
	e := tryEncode(m.WithFetchFromFilesURL(g.Cluster))
	if e.isTooLarge() {
		e = tryEncode(m.WithFetchFromFilesURL(g.Cluster, plan.LastResortFetchFiles...))
	}
	if lacksFilesURL && e.err == nil && !e.isTooLarge() { // the error message must show the size with all files embedded
		e = complete
	}
	e.lacksFolder = lacksFilesURL
	return e
}

func tryEncode(m plan.Machine) encoded {
	doc, err := encodeAs(m, m.Config)
	if err != nil {
		return encoded{machine: m, err: err}
	}
	return encoded{machine: m, doc: doc, size: len(doc.Files[0].Data)}
}

func (e encoded) isTooLarge() bool { return e.err == nil && !fits(e.machine, e.size) }

// reportWorkersFetchingScripts adds a notice that lists the workers that download their scripts from the rendezvous.
// The notice is needed because gen cannot know which version of the rendezvous an existing cluster runs.
func (g *generator) reportWorkersFetchingScripts() {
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
