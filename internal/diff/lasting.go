package diff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/layout"
	"muster/internal/plan"
	"muster/internal/problem"
	"muster/internal/secrets/credential"
)

// upgradePage is where people read how a cluster that runs gets another version.
const upgradePage = "docs/upgrade.md"

// lasting returns what the folder and the new spec say about the things that a cluster keeps for good. ok is false if
// the folder has no control plane that can be read.
func (c *comparison) lasting() (was, is plan.Lasting, ok bool) {
	was, before := plan.LastingOf(c.planeBefore())
	is, now := plan.LastingOf(c.planeNow())
	return was, is, before && now
}

// cannotTake returns a warning for each change that would break a cluster that runs.
func (c *comparison) cannotTake() (all []string) {
	was, is, ok := c.lasting()
	if !ok {
		return nil
	}
	changed := func(what, was, is, why string) {
		if was != is {
			all = append(all, fmt.Sprintf("%s was %s and is %s now, which a cluster that runs cannot take: %s; write it as it was, "+
				"or make a new cluster", what, cmp.Or(was, "none"), cmp.Or(is, "none"), why))
		}
	}
	changed("podSubnet", was.PodSubnet, is.PodSubnet, "its nodes keep their parts of the old network")
	changed("serviceSubnet", was.ServiceSubnet, is.ServiceSubnet, "its Services and its API certificate keep the old addresses")
	changed("dnsDomain", was.DNSDomain, is.DNSDomain, "its kubelets and its API certificate keep the old domain")
	inBoth := func(name string) bool { return slices.Contains(is.CNI, name) }
	if !slices.ContainsFunc(was.CNI, inBoth) {
		changed("the CNI plugin", cniName(was.CNI), cniName(is.CNI), "nothing removes the plugin that it has, and a second one would "+
			"cut its pods off")
	} else if was.Backend != "" && is.Backend != "" {
		changed("flannel's backend", was.Backend, is.Backend, "nodes with different backends do not reach each other's pods")
	}
	versions := fmt.Sprintf("Kubernetes was %s and is %s now", was.Version, is.Version)
	switch steps := is.Version.Minor - was.Version.Minor; {
	case steps < 0:
		all = append(all, fmt.Sprintf("%s, a downgrade, which a cluster that runs cannot take: write version: %s again, or make a "+
			"new cluster", versions, was.Version))
	case steps > 1:
		all = append(all, fmt.Sprintf("%s, which a cluster that runs cannot take in one step: kubeadm skips no minor version, and a "+
			"kubelet must not be newer than the API server; upgrade to %d.%d first, as %s says", versions, was.Version.Major,
			was.Version.Minor+1, upgradePage))
	}
	return all
}

// cniName is what people call the plugin with these workloads.
func cniName(workloads []string) string {
	return strings.Replace(problem.Names(workloads), "kube-flannel-ds", "flannel", 1)
}

// upgrade says what another version of Kubernetes means. It is empty if the version stays.
func (c *comparison) upgrade() string {
	was, is, ok := c.lasting()
	if !ok || was.Version == is.Version {
		return ""
	}
	return fmt.Sprintf("Kubernetes was %s and is %s now: bring a cluster that runs to that version before another machine boots, "+
		"as %s says", was.Version, is.Version, upgradePage)
}

// keptLabels warns of pools that lose a label which a control plane sets. The signature on the old labels stays valid
// for as long as the pool has its name.
func (c *comparison) keptLabels() (all []string) {
	for _, m := range c.machines {
		if !m.Config.Pool {
			continue
		}
		old, _ := c.onDisk(m.Folder() + "/" + layout.Embedded(plan.GrantFile)) // a new pool has none
		wanted, _ := filesOf(m)(plan.GrantFile)                                // nor has a dry run
		lost, is := credential.LabelsIn(old), credential.LabelsIn(wanted)
		maps.DeleteFunc(lost, func(key, value string) bool { now, has := is[key]; return has && now == value })
		if len(lost) > 0 && len(wanted) > 0 {
			all = append(all, fmt.Sprintf("a machine with the old boot config of pool %s still gets the label %s; to end that, give "+
				"the pool a new name, and run gen revoke %s", m.Config.Name, problem.Names(slices.Sorted(maps.Keys(lost))), m.Folder()))
		}
	}
	return all
}
