package plan

import (
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// checkOpenClusterPorts warns if firewallPorts opens the cluster's internal ports to everyone. A port of the CNI plugin
// may be listed by its own number, because gen apply asks for that during a change of the plugin.
func (s *shared) checkOpenClusterPorts() {
	opened := map[problem.At][]string{}
	var lists []problem.At
	for _, t := range s.targets {
		m := machine{shared: s, Target: t, profile: s.Profiles[t.Profile.V]}
		list := t.System.FirewallPorts
		for _, port := range m.clusterPorts() {
			isIntended := slices.Contains(m.cniPorts(), port) && slices.Contains(decode.Strings(list), port)
			if isIntended || !m.isInFirewallPorts(port) || slices.Contains(opened[list.At], port) {
				continue
			}
			if opened[list.At] == nil {
				lists = append(lists, list.At)
			}
			opened[list.At] = append(opened[list.At], port)
		}
	}
	for _, at := range lists {
		s.problems.Warnf(at, "remove them from the list: the cluster's machines reach them anyway, and so does firewallTrusted",
			"opens internal ports of the cluster to every IP address: %s", strings.Join(opened[at], ", "))
	}
}
