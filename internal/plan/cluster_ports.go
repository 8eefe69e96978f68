package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/spec"
)

// privateNetworks are not routed on the internet: the ranges of RFC 1918, RFC 6598 and RFC 4193, link-local addresses,
// and the example addresses that gen init writes and gen up accepts.
var privateNetworks = parseNetworks([]string{
	"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16", "192.0.2.0/24", "fc00::/7", "fe80::/10",
})

// PortFilter restricts the ports of etcd, raft, the kubelet and the CNI plugin to the cluster's own IP addresses and
// to private networks. It does not affect other ports.
type PortFilter struct {
	// Ports has PORT/PROTOCOL entries, and entire protocols.
	Ports []string
	// networks and addresses are the sources that reach Ports. No network contains one of the addresses.
	networks  []netip.Prefix
	addresses []netip.Addr
}

// Accepts reports whether source reaches the filter's ports.
func (f *PortFilter) Accepts(source netip.Addr) bool {
	return isInNetworks(source, f.networks) || slices.Contains(f.addresses, source)
}

// TCPPorts returns the filter's TCP ports.
func (f *PortFilter) TCPPorts() []string { return portsForProtocol("tcp", f.Ports) }

// filtersClusterPorts reports whether the machine has a PortFilter. With firewall: ports, a firewallTrusted list is
// stricter than the filter, and replaces it.
func (m *machine) filtersClusterPorts() bool {
	if m.firewallMode() == "ports" {
		return len(m.System.FirewallTrusted.Items) == 0
	}
	return !m.System.Firewall.Set
}

// portFilter returns the machine's PortFilter, or nil if it has none.
func (m *machine) portFilter() *PortFilter {
	if !m.filtersClusterPorts() {
		return nil
	}
	f := &PortFilter{Ports: slices.DeleteFunc(m.clusterPorts(), m.isInFirewallPorts), networks: slices.Clone(privateNetworks)}
	for _, network := range parseNetworks(append(m.ownNetworks(), decode.Strings(m.System.FirewallTrusted)...)) {
		covers := func(known netip.Prefix) bool { return known.Bits() <= network.Bits() && known.Overlaps(network) }
		if !slices.ContainsFunc(f.networks, covers) {
			f.networks = append(f.networks, network)
		}
	}
	for _, address := range m.publicAddresses {
		if !isInNetworks(address, f.networks) {
			f.addresses = append(f.addresses, address)
		}
	}
	return f
}

// clusterPorts returns the ports of the kubelet, etcd, raft and the CNI plugin.
func (m *machine) clusterPorts() []string {
	ports := []string{m.kubeletPort()}
	if port := m.Cluster.KubeletSetting(m.Target, "readOnlyPort").V; port != nil && fmt.Sprint(port) != "0" {
		ports = append(ports, fmt.Sprint(port, "/tcp"))
	}
	if m.IsControlPlane() {
		ports = append(ports, "2379/tcp", "2380/tcp", fmt.Sprintf("%d/tcp", m.Cluster.Spec.Rendezvous.RaftPort.V))
		ports = append(ports, m.etcdMetricsPorts()...)
	}
	return append(ports, m.cniPorts()...)
}

// isInFirewallPorts reports whether the spec opens a PORT/PROTOCOL or PROTOCOL entry to everyone.
func (m *machine) isInFirewallPorts(entry string) bool {
	text, protocol, hasPort := strings.Cut(entry, "/")
	port, _ := strconv.Atoi(text) // the spec's rules have validated all ports
	return m.firewallMode() == "ports" && slices.ContainsFunc(decode.Strings(m.System.FirewallPorts), func(opening string) bool {
		ports, matches := strings.CutSuffix(opening, "/"+protocol)
		if !hasPort || !matches {
			return opening == entry
		}
		from, to, _ := strings.Cut(ports, "-")
		first, _ := strconv.Atoi(from)
		last, _ := strconv.Atoi(cmp.Or(to, from))
		return first <= port && port <= last
	})
}

// clusterPortsChainRules returns the rules of a PortFilter. Replies are accepted because an outgoing connection may
// have one of the ports as its source port. DNATed packets are for a Service or a hostPort, which the user has opened.
func (m *machine) clusterPortsChainRules(f *PortFilter) []string {
	rules := []string{fmt.Sprintf("type filter hook input priority %d; policy accept;", m.inputPriority()),
		"iif lo accept", "ct direction reply accept", "ct status dnat accept"}
	for _, network := range f.networks {
		rules = append(rules, fmt.Sprintf("%s saddr %s accept", nftAddressFamily(network.String()), network))
	}
	byFamily := map[string][]string{}
	for _, address := range f.addresses {
		family := nftAddressFamily(address.String())
		byFamily[family] = append(byFamily[family], address.String())
	}
	for _, family := range []string{"ip", "ip6"} {
		if addresses := byFamily[family]; len(addresses) > 0 {
			rules = append(rules, fmt.Sprintf("%s saddr { %s } accept", family, strings.Join(addresses, ", ")))
		}
	}
	return append(rules, rulesForPorts("", f.Ports, "drop")...)
}

// checkMachinesWithoutAddress reports a pool, or a node without an address, in a cluster whose other nodes have public
// IP addresses. Such a machine probably gets a public IP address too, which the PortFilters would block.
func (s *shared) checkMachinesWithoutAddress() {
	trustsOnlyTheSpec := func(t spec.Target) bool {
		m := machine{shared: s, Target: t, profile: s.Profiles[t.Profile.V]}
		return m.filtersClusterPorts() && len(t.System.FirewallTrusted.Items) == 0
	}
	for _, addressOf := range []func(spec.Target) netip.Addr{nodeIPv4, nodeIPv6} {
		public := slices.IndexFunc(s.targets, func(t spec.Target) bool { return isPublic(addressOf(t)) })
		unknown := slices.IndexFunc(s.targets, func(t spec.Target) bool { return !addressOf(t).IsValid() })
		if public < 0 || unknown < 0 || !slices.ContainsFunc(s.targets, trustsOnlyTheSpec) {
			continue
		}
		at := s.targets[unknown].At
		at.Path = "spec.system.firewallTrusted"
		s.problems.ProgramErrorf(at,
			"connect the machines through a private network, and set the nodes' address to their IP addresses in it; "+
				"or, if a public network is all yours, list it in system.firewallTrusted",
			"%s has a public IP address and the address of %s is unknown, so the firewall would block the traffic between them",
			s.targets[public].Name.V, s.targets[unknown].Name.V)
		return
	}
}

// findPublicAddresses returns the public IP addresses that the spec assigns to machines, including the VIP.
func findPublicAddresses(c *spec.Cluster, targets []spec.Target) []netip.Addr {
	all := []netip.Addr{c.Spec.Kubernetes.VirtualIP.V.Parsed}
	for _, t := range targets {
		all = append(all, nodeIPv4(t), nodeIPv6(t))
		for _, text := range t.FurtherAddresses() {
			address, _ := netip.ParseAddr(text) // the name of a NIC gives an invalid address, which is not public
			all = append(all, address)
		}
	}
	public := pick.Where(all, isPublic)
	slices.SortFunc(public, netip.Addr.Compare)
	return slices.Compact(public)
}

// nodeIPv4 and nodeIPv6 return an invalid address if the spec has none for the machine.
func nodeIPv4(t spec.Target) netip.Addr {
	if t.Node == nil {
		return netip.Addr{}
	}
	return t.Node.Address.V.Parsed
}

func nodeIPv6(t spec.Target) netip.Addr {
	if t.Node == nil {
		return netip.Addr{}
	}
	return t.Node.Address.V.IPv6
}

func isPublic(address netip.Addr) bool {
	return address.IsValid() && !isInNetworks(address, privateNetworks)
}

// parseNetworks parses networks that the spec's rules have validated.
func parseNetworks(texts []string) (networks []netip.Prefix) {
	for _, text := range texts {
		network, _ := netip.ParsePrefix(text)
		networks = append(networks, network.Masked())
	}
	return networks
}

func isInNetworks(address netip.Addr, networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(network netip.Prefix) bool { return network.Contains(address) })
}
