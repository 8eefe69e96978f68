package diff

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/hint"
	"muster/internal/base/problem"
	"muster/internal/plan"
)

// BreakingChanges returns each change that could break an existing cluster if machines boot with the new
// boot configs. The new members must be in the order of the spec. The list begins with the changes that gen apply
// refuses, which package plan defines. gen, gen diff and gen golden all warn about them.
func BreakingChanges(before, now []Member, hints hint.Formatter) []plan.BreakingChange {
	return clusterChange{newClusterSnapshot(before), newClusterSnapshot(now), hints}.breakingChanges()
}

// clusterChange pairs the previous state of a cluster, which may be running, with the state that the spec describes.
type clusterChange struct {
	before, now clusterSnapshot
	hints       hint.Formatter
}

func (c clusterChange) breakingChanges() []plan.BreakingChange {
	all := slices.Concat(c.parseFailures(), c.unsupportedChanges(), c.componentFileChanges(), c.removedPoolLabels())
	if warning := c.membershipWarning(); warning != "" {
		all = append(all, plan.BreakingChange{Message: warning, Setting: "controlPlanes", Was: joinSortedNames(c.before.controlPlanes),
			Is: joinSortedNames(c.now.controlPlanes)})
	}
	if names := c.controlPlanesUnknownToKeepalived(); len(names) > 0 {
		all = append(all, plan.BreakingChange{Setting: "virtualIP.peers", Was: joinSortedNames(c.before.controlPlanes),
			Is: joinSortedNames(c.now.controlPlanes),
			Message: fmt.Sprintf("the running control planes do not know %s, so two machines would have the virtual IP at once; run "+
				"%s to update keepalived.conf before %s boots (see \"Add a control plane\" in docs/operate/nodes.md)",
				problem.Names(names), c.hints.Command("apply"), names[0])})
	}
	return all
}

func joinSortedNames(members []Member) string {
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}

// membershipWarning returns a warning if the new set of control planes loses quorum or starts a second cluster, and ""
// otherwise.
func (c clusterChange) membershipWarning() string {
	gone := c.removedControlPlanes()
	switch other := c.secondClusterWarning(); {
	case other != "":
		return "the new control planes would start " + other
	case len(gone) > 1 && 2*len(gone) >= len(c.before.controlPlanes):
		return fmt.Sprintf("the spec no longer has %s, which are at least half of the control planes: the cluster loses "+
			"quorum if they stop together; remove one at a time (see \"Remove a control plane\" in docs/operate/nodes.md)",
			problem.Names(gone))
	case len(gone) == 1 && len(c.before.controlPlanes) == 2:
		return fmt.Sprintf("the spec no longer has %s, which is one of two control planes: the other one loses quorum if that "+
			"machine stops before it has left etcd; remove it first (see \"Remove a control plane\" in docs/operate/nodes.md)", gone[0])
	}
	return ""
}

// controlPlanesUnknownToKeepalived returns the control planes that are being added to a cluster that uses
// kubernetes.virtualIP. The running keepalived instances do not have them as peers yet.
func (c clusterChange) controlPlanesUnknownToKeepalived() (added []string) {
	others := false
	for _, m := range c.now.controlPlanes {
		old, _ := findMember(c.before.controlPlanes, m.Name)
		switch {
		case old.hasFile(plan.KeepalivedConfigFile):
			others = true
		case m.hasFile(plan.KeepalivedConfigFile):
			added = append(added, m.Name)
		}
	}
	if !others {
		return nil
	}
	return added
}

// removedControlPlanes returns the names of the old control planes that are no longer control planes in the spec.
func (c clusterChange) removedControlPlanes() (names []string) {
	for _, m := range c.before.controlPlanes {
		if _, kept := findMember(c.now.controlPlanes, m.Name); !kept {
			names = append(names, m.Name)
		}
	}
	return names
}

// replacesAllControlPlanes reports whether the spec keeps none of the previous control planes. The new control planes
// would then have no member of the existing cluster to contact.
func (c clusterChange) replacesAllControlPlanes() bool {
	return len(c.before.controlPlanes) > 0 && len(c.removedControlPlanes()) == len(c.before.controlPlanes)
}

// secondClusterWarning returns a warning with a fix if the new control planes could create a second cluster, and ""
// otherwise.
//
// The first control plane in the spec creates a cluster when a majority of the control planes, including itself, knows
// of no existing cluster. It therefore waits for an old control plane, unless it is new itself and the new control
// planes alone form a majority.
func (c clusterChange) secondClusterWarning() string {
	if c.replacesAllControlPlanes() {
		return "a second cluster: the spec keeps no control plane of the old one; keep one of them in the spec until a new one has joined"
	}
	var old, added, ahead []string
	for _, m := range c.now.controlPlanes {
		if _, kept := findMember(c.before.controlPlanes, m.Name); kept {
			old = append(old, m.Name)
			continue
		}
		added = append(added, m.Name)
		if len(old) == 0 {
			ahead = append(ahead, m.Name)
		}
	}
	if len(old) == 0 || len(ahead) == 0 || len(added) <= len(old) {
		return ""
	}
	return fmt.Sprintf("a second cluster if %s cannot be reached at first boot: most control planes of the spec are new, and so is the "+
		"first; list %s after %s in the spec", problem.Names(old), problem.Names(ahead), old[0])
}
