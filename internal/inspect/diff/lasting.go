package diff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
)

// upgradePage is where people read how a cluster that runs gets another version.
const upgradePage = "docs/upgrade.md"

// lasting returns what the old and the new boot configs say about the things that a cluster keeps for good. ok is false
// if there was no control plane that can be read.
func (c change) lasting() (was, is plan.Lasting, ok bool) {
	was, before := plan.LastingOf(c.before.read)
	is, now := plan.LastingOf(c.now.read)
	return was, is, before && now
}

// cannotTake returns a warning for each change that would break a cluster that runs.
func (c change) cannotTake() (all []string) {
	was, is, ok := c.lasting()
	if !ok {
		return nil
	}
	changed := func(what, was, is, why string) { all = append(all, lastingChange(what, was, is, why)...) }
	changed("podSubnet", was.PodSubnet, is.PodSubnet, "its nodes keep their parts of the old network")
	changed("serviceSubnet", was.ServiceSubnet, is.ServiceSubnet, "its Services and its API certificate keep the old addresses")
	changed("dnsDomain", was.DNSDomain, is.DNSDomain, "its kubelets and its API certificate keep the old domain")
	changed("certificatesDir", was.CertificatesDir, is.CertificatesDir, "kubeadm on a new control plane looks in the old folder")
	changed("etcd", was.Etcd, is.Etcd, "its data stay where they are")
	all = append(all, c.movedPlanes()...)
	all = append(all, OtherCNI(was, is)...)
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

func lastingChange(what, was, is, why string) []string {
	if was == is {
		return nil
	}
	return []string{fmt.Sprintf("%s was %s and is %s now, which a cluster that runs cannot take: %s; write it as it was, "+
		"or make a new cluster", what, cmp.Or(was, "none"), cmp.Or(is, "none"), why)}
}

// OtherCNI returns a warning if the CNI plugin or its backend is another one.
func OtherCNI(was, is plan.Lasting) []string {
	inBoth := func(name string) bool { return slices.Contains(is.CNI, name) }
	switch {
	case was.CNIUnknown || is.CNIUnknown:
	case !slices.ContainsFunc(was.CNI, inBoth):
		return lastingChange("the CNI plugin", cniName(was.CNI), cniName(is.CNI), "nothing removes the plugin that it has, and a "+
			"second one would cut its pods off")
	case was.Backend != "" && is.Backend != "":
		return lastingChange("flannel's backend", was.Backend, is.Backend,
			"nodes with different backends do not reach each other's pods")
	}
	return nil
}

// movedPlanes warns of control planes that keep their name and get another IP address. The members of etcd and of the
// rendezvous' store, and the certificates, have the old one.
func (c change) movedPlanes() []string {
	was, is := meetingOf(c.before).addresses, meetingOf(c.now).addresses
	var moves []string
	stays := false
	for _, m := range c.now.planes {
		switch old, now := was[m.Name], is[m.Name]; {
		case old == "" || now == "":
		case old == now:
			stays = true
		default:
			moves = append(moves, fmt.Sprintf("%s was %s and is %s now", m.Name, old, now))
		}
	}
	if len(moves) == 0 {
		return nil
	}
	way := `make a backup and restore it on blank machines, as docs/backup.md says under "Restore"`
	if stays {
		way = `replace one machine at a time, as docs/nodes.md says under "Replace a control plane"`
	}
	return []string{fmt.Sprintf("the address of %s, which a control plane that runs cannot take: etcd and its certificates keep the "+
		"old one; write it as it was, or %s", strings.Join(moves, ", that of "), way)}
}

// cniName is what people call the plugin with these workloads.
func cniName(workloads []string) string {
	return strings.Replace(problem.Names(workloads), "kube-flannel-ds", "flannel", 1)
}

// upgrade says what another version of Kubernetes means. It is empty if the version stays.
func (c change) upgrade() string {
	was, is, ok := c.lasting()
	if !ok || was.Version == is.Version {
		return ""
	}
	return fmt.Sprintf("Kubernetes was %s and is %s now: bring a cluster that runs to that version before another machine boots, "+
		"with gen apply, as %s says", was.Version, is.Version, upgradePage)
}

// keptLabels warns of pools that lose a label which a control plane sets. The signature on the old labels stays valid
// for as long as the pool has its name.
func (c change) keptLabels() (all []string) {
	for _, m := range c.now.pools {
		old, _ := named(c.before.pools, m.Name) // a new pool has no labels to lose
		lost := maps.Clone(old.Labels)
		maps.DeleteFunc(lost, func(key, value string) bool {
			now, has := m.Labels[key]
			return has && now == value
		})
		if len(lost) > 0 && m.Labels != nil {
			all = append(all, fmt.Sprintf("a machine with the old boot config of pool %s still gets the label %s; to end that, give "+
				"the pool a new name, and run gen revoke %s", m.Name, problem.Names(slices.Sorted(maps.Keys(lost))),
				layout.Machine(true, m.Name)))
		}
	}
	return all
}
