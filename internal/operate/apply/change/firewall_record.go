package change

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/plan"
)

// currentFirewallFacts returns the facts of the machine's table. The record has them, unless a release without these
// facts has written it, or the table has been edited since. A machine on EC2 has no record before its first gen apply.
func (m *MachineDiff) currentFirewallFacts() plan.FirewallFacts {
	recorded := m.LastApplied[plan.FirewallFactsKey]
	isEdited := ParseFileMetadata(m.OnDisk[plan.NftablesFile]).Digest != ParseFileMetadata(m.LastApplied[plan.NftablesFile]).Digest
	if recorded == "" || isEdited {
		return inferFirewallFacts(m.Observed[plan.NftablesFile])
	}
	return plan.ParseFirewallFacts(recorded)
}

// UpdateFirewallFacts copies the facts of the desired table into the record, once the record has that table.
func (r Record) UpdateFirewallFacts(desired Record) {
	if r[plan.NftablesFile] == desired[plan.NftablesFile] {
		r[plan.FirewallFactsKey] = desired[plan.FirewallFactsKey]
	}
}

// vrrpProtocol is open to all senders in the tables of early releases. It serves the VIP, and carries no tunnel.
const vrrpProtocol = "112"

var tunnelRulePattern = regexp.MustCompile(`(?m)^\s*(udp dport|meta l4proto) (\{[^}]*\}|\S+) accept$`)

// inferFirewallFacts reads the facts from the text of a table that any release has rendered.
func inferFirewallFacts(table string) plan.FirewallFacts {
	f := plan.FirewallFacts{
		DropsUnlistedPorts:    strings.Contains(table, "policy drop;"),
		FiltersClusterPorts:   strings.Contains(table, "chain cluster_ports"),
		BlocksMetadataService: strings.Contains(table, "chain metadata"),
	}
	if !f.DropsUnlistedPorts {
		return f
	}
	for _, rule := range tunnelRulePattern.FindAllStringSubmatch(table, -1) {
		if rule[2] == "{ icmp, ipv6-icmp }" { // every such table has this rule
			continue
		}
		for item := range strings.SplitSeq(rule[2], ",") {
			item = strings.Trim(item, "{ }")
			if rule[1] == "udp dport" {
				item += "/udp"
			}
			f.TunnelPorts = append(f.TunnelPorts, item)
		}
	}
	f.TunnelPorts = pick.Without(f.TunnelPorts, []string{vrrpProtocol})
	slices.Sort(f.TunnelPorts)
	f.TunnelPorts = slices.Compact(f.TunnelPorts)
	return f
}
