package status

import (
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/rendezvous/health"
)

// HasResponse reports whether any control plane has responded, even with a rendezvous that cannot report its health.
func (v ClusterView) HasResponse() bool {
	return len(v.ControlPlanes)+len(v.Checks.OutdatedControlPlanes) > 0
}

// isTooOutdatedToJudge reports whether control planes respond, but none can report its health. The outdated rendezvous
// is then a problem instead of a note, because nothing shows that the cluster works.
func (v ClusterView) isTooOutdatedToJudge() bool { return v.HasResponse() && len(v.ControlPlanes) == 0 }

// outdatedRendezvous returns one message that names the control planes whose rendezvous lacks checks, or nothing.
func (v ClusterView) outdatedRendezvous() []Problem {
	names := slices.Clone(v.Checks.OutdatedControlPlanes)
	for _, r := range v.Checks.Reports {
		if len(pick.Without(health.OptionalChecks, r.Checks)) > 0 {
			names = append(names, r.Node)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	text := "the rendezvous of " + problem.Names(names) + " is outdated, so this report is incomplete; run " + v.Hints.Quoted("apply") +
		`, or see docs/operate/upgrade.md, "Update the rendezvous"`
	return []Problem{{"", code.RendezvousOutdated, text}}
}
