package plan

import (
	"slices"
	"strings"
)

// FirewallFactsKey is the key of the FirewallFacts in a machine's record. BootDigest omits keys that contain "muster",
// so the key does not change the digests that Nodes already have.
const FirewallFactsKey = "muster-firewall"

// FirewallFacts describes what Muster's nftables table does. A machine without a table has the zero value.
type FirewallFacts struct {
	// DropsUnlistedPorts is true for firewall: ports, unless firewalld implements that.
	DropsUnlistedPorts bool
	// FiltersClusterPorts is true if the table has the rules of a PortFilter.
	FiltersClusterPorts   bool
	BlocksMetadataService bool
	// TunnelPorts are the UDP ports and IP protocols that stay open with DropsUnlistedPorts, in sorted order. A CNI
	// plugin may need them for its tunnels.
	TunnelPorts []string
}

func (m *machine) firewallFacts() FirewallFacts {
	f := FirewallFacts{
		DropsUnlistedPorts:    m.firewallManager() == "nftables",
		FiltersClusterPorts:   m.filtersClusterPorts(),
		BlocksMetadataService: m.blocksMetadataService(),
	}
	if f.DropsUnlistedPorts {
		open := m.firewallAllowList()
		f.TunnelPorts = open.protocols
		for _, port := range portsForProtocol("udp", open.ports) {
			f.TunnelPorts = append(f.TunnelPorts, port+"/udp")
		}
		slices.Sort(f.TunnelPorts)
	}
	return f
}

// Records store these words, so they must not change.
const (
	allowListWord     = "allow-list"
	portFilterWord    = "port-filter"
	metadataBlockWord = "metadata-block"
	tunnelPortPrefix  = "open="
)

// RecordValue returns the facts in the form that ParseFirewallFacts reads.
func (f FirewallFacts) RecordValue() string {
	var words []string
	if f.DropsUnlistedPorts {
		words = append(words, allowListWord)
	}
	if f.FiltersClusterPorts {
		words = append(words, portFilterWord)
	}
	if f.BlocksMetadataService {
		words = append(words, metadataBlockWord)
	}
	for _, port := range f.TunnelPorts {
		words = append(words, tunnelPortPrefix+port)
	}
	return strings.Join(words, ",")
}

// ParseFirewallFacts parses a RecordValue. It ignores the words that a later release has added.
func ParseFirewallFacts(value string) FirewallFacts {
	words := strings.Split(value, ",")
	f := FirewallFacts{
		DropsUnlistedPorts:    slices.Contains(words, allowListWord),
		FiltersClusterPorts:   slices.Contains(words, portFilterWord),
		BlocksMetadataService: slices.Contains(words, metadataBlockWord),
	}
	for _, word := range words {
		if port, isPort := strings.CutPrefix(word, tunnelPortPrefix); isPort {
			f.TunnelPorts = append(f.TunnelPorts, port)
		}
	}
	return f
}
