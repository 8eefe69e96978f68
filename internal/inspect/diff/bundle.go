package diff

import (
	"fmt"
	"slices"

	"muster/internal/base/hint"
	"muster/internal/base/problem"
	"muster/internal/plan"
)

// ScriptBundleWarnings warns if workers will fetch a version of the scripts from the rendezvous that no previous boot
// config used. This is not a breaking change: every new gen version causes it, running machines are unaffected, and
// new machines continue booting after gen apply.
func ScriptBundleWarnings(before, now []Member, hints hint.Formatter) []string {
	return clusterChange{newClusterSnapshot(before), newClusterSnapshot(now), hints}.scriptBundleWarnings()
}

func (c clusterChange) scriptBundleWarnings() []string {
	if len(c.before.controlPlanes) == 0 {
		return nil
	}
	var names []string
	var wanted string
	for _, m := range c.now.workers {
		if digest := scriptBundleDigest(m); digest != "" {
			names = append(names, m.Name)
			wanted = digest
		}
	}
	known := func(m Member) bool { return scriptBundleDigest(m) == wanted }
	if len(names) == 0 || slices.ContainsFunc(c.before.workers, known) {
		return nil
	}
	return []string{fmt.Sprintf("new machines of %s fetch this gen's scripts from the rendezvous, and wait while all control planes run "+
		"another version; update one first with %s (see \"Update the rendezvous\" in docs/operate/upgrade.md), or set "+
		"rendezvous.filesURL", problem.Names(names), c.hints.Command("apply"))}
}

// scriptBundleDigest returns the digest of the script bundle that a machine fetches, or "" if it fetches none.
func scriptBundleDigest(m Member) string {
	index, _ := m.Read(plan.FetchIndex) // most machines have no such file
	return plan.BundleDigestFromIndex(index)
}
