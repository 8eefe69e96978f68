package diff

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// upgradeDocPath is the page of the manual that explains how to upgrade a running cluster.
const upgradeDocPath = "docs/operate/upgrade.md"

// immutableSettings returns the settings that cannot change after a cluster is created, from the old and the new boot
// configs. ok is false if either side has no readable control plane.
func (c clusterChange) immutableSettings() (was, is plan.ImmutableConfig, ok bool) {
	before, now, ok := c.comparableControlPlanes()
	if !ok {
		return was, is, false
	}
	return before[0].immutable, now[0].immutable, true
}

// unsupportedChanges returns the changes that gen apply refuses. Package plan provides the messages.
func (c clusterChange) unsupportedChanges() []plan.BreakingChange {
	before, now, ok := c.comparableControlPlanes()
	if !ok {
		return nil
	}
	was, is := before[0].immutable, now[0].immutable
	move := plan.ProxyModeChange{From: before[0].settings.ProxyMode(), To: now[0].settings.ProxyMode(),
		Upgrades: was.Version != is.Version, Workloads: is.CNI}
	return slices.Concat(immutableSettingChanges(before, now), move.Refusals(), addressChanges(before, now),
		plan.CNIChangeRefusals(was, is),
		plan.VersionChangeRefusals(was.Version, was.Version, is.Version))
}

// immutableSettingChanges compares each control plane's immutable settings with its previous ones. A new control
// plane must match the existing ones in everything except its API server address and port.
func immutableSettingChanges(before, now []parsedControlPlane) (all []plan.BreakingChange) {
	oldAddresses, addresses := before[0].controlPlaneAddresses(), now[0].controlPlaneAddresses()
	for _, m := range now {
		is := maps.Clone(m.settings)
		old, kept := findOldControlPlane(before, m.Name)
		if !kept {
			delete(is, plan.BindPortKey)
		}
		// addressChanges reports all changed IP addresses in one warning.
		if !kept || oldAddresses[m.Name] != addresses[m.Name] {
			delete(is, plan.AdvertiseAddressKey)
		}
		for _, refusal := range plan.ImmutableSettingRefusals(old.settings, is) {
			if !slices.Contains(all, refusal) {
				all = append(all, refusal)
			}
		}
	}
	return all
}

// addressChanges reports the control planes that keep their name but get a new IP address. The certificates,
// and the member lists of etcd and the rendezvous store, still have the old IP address.
func addressChanges(before, after []parsedControlPlane) []plan.BreakingChange {
	was, is := before[0].controlPlaneAddresses(), after[0].controlPlaneAddresses()
	var moves []string
	from, to := map[string]string{}, map[string]string{}
	for _, m := range after {
		if old, now := was[m.Name], is[m.Name]; old != "" && now != "" && old != now {
			moves = append(moves, fmt.Sprintf("%s was %s and is %s now", m.Name, old, now))
			from[m.Name] = old
			to[m.Name] = now
		}
	}
	if len(moves) == 0 {
		return nil
	}
	return []plan.BreakingChange{{Setting: "controlPlanes.addresses", Was: fmt.Sprint(from), Is: fmt.Sprint(to),
		Message: fmt.Sprintf("the address of %s, which a running cluster does not support: etcd and its certificates keep the "+
			"old one; %s", strings.Join(moves, ", that of "), plan.MoveControlPlanesAdvice)}}
}

// controlPlaneAddresses returns the IP addresses of all control planes, by name. The result is empty for a dry run.
func (p parsedControlPlane) controlPlaneAddresses() map[string]string {
	served, _ := plan.ReadRendezvousConfig(p.Read) // parseControlPlane has already checked this, except in a dry run
	addresses := map[string]string{}
	for _, plane := range served.ControlPlanes {
		addresses[plane.Name] = plane.Address
	}
	return addresses
}

// upgradeMessage tells the user to upgrade the running cluster. It returns "" if the Kubernetes version is unchanged.
func (c clusterChange) upgradeMessage() string {
	was, is, ok := c.immutableSettings()
	if !ok || was.Version == is.Version {
		return ""
	}
	return fmt.Sprintf("Kubernetes was %s and is %s now: upgrade the running cluster with %s before another machine "+
		"boots; see %s", was.Version, is.Version, c.hints.Command("apply"), upgradeDocPath)
}

// removedPoolLabels reports each pool that loses a label that a control plane sets on its Nodes. The signed labels in
// old boot configs remain valid until the pool is renamed.
func (c clusterChange) removedPoolLabels() (all []plan.BreakingChange) {
	for _, m := range c.now.pools {
		old, _ := findMember(c.before.pools, m.Name) // a new pool has no labels to lose
		lost := maps.Clone(old.Labels)
		maps.DeleteFunc(lost, func(key, value string) bool {
			now, has := m.Labels[key]
			return has && now == value
		})
		replacements := map[string]string{}
		for key := range lost {
			replacements[key] = m.Labels[key]
		}
		if len(lost) > 0 && m.Labels != nil {
			all = append(all, plan.BreakingChange{Setting: "labels of pool " + m.Name, Was: fmt.Sprint(lost), Is: fmt.Sprint(replacements),
				Message: fmt.Sprintf("a machine with the old boot config of pool %s still gets the label %s; to end that, give "+
					"the pool a new name, and run %s", m.Name, problem.Names(slices.Sorted(maps.Keys(lost))),
					c.hints.Command("revoke", layout.MachineDir(true, m.Name)))})
		}
	}
	return all
}
