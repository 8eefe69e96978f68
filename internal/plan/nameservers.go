package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// ignoreNameserversFromDHCP leaves a machine with one source of nameservers: the spec, or else DHCP on the node's own
// link, or else DHCP on the other NICs. CoreDNS asks any of the machine's nameservers at random, and accepts its NXDOMAIN.
func (m *machine) ignoreNameserversFromDHCP(network *node.Network, own *node.Link) {
	nameservers := m.Network.Nameservers
	for _, l := range network.Links() {
		switch {
		case !l.DHCP4, len(nameservers.Items) == 0 && (l == own || !own.DHCP4):
		case m.canIgnoreNameserversFromDHCP(network):
			l.DHCPWithoutDNS = true
		case len(nameservers.Items) == 0:
			m.problems.Noticef(l.At, "machines may also ask the nameservers that DHCP gives to %s", l.Name)
		default:
			m.planPodResolvConf()
			return
		}
	}
}

// PodResolvConfFile has the nameservers for pods on a machine whose own resolv.conf may also have those from DHCP.
const PodResolvConfFile = "/etc/muster/resolv.conf"

// planPodResolvConf gives the kubelet a resolv.conf with only the spec's nameservers and search domains, unless the
// spec or the profile names another file.
func (m *machine) planPodResolvConf() {
	_, isInProfile := m.profile.KubeletArgs.Get("resolv-conf")
	if isInProfile || m.Cluster.KubeletSetting(m.Target, "resolvConf").Known() {
		return
	}
	var text strings.Builder
	for _, server := range Nameservers(m.Network) {
		fmt.Fprintln(&text, "nameserver", server)
	}
	if domains := decode.Strings(m.Network.Search); len(domains) > 0 {
		fmt.Fprintln(&text, "search", strings.Join(domains, " "))
	}
	m.addText(PodResolvConfFile, text.String(), m.Network.Nameservers.At)
	m.hasPodResolvConf = true
}

// canIgnoreNameserversFromDHCP reports whether the boot config, planNetworkd or planNetworkManager can express
// DHCPWithoutDNS. Images of CentOS 7 may not run NetworkManager.
func (m *machine) canIgnoreNameserversFromDHCP(network *node.Network) bool {
	switch {
	case m.profile.Format.V != "cloud-init", m.config.Netplan:
		return true
	case m.profile.NetworkRenderer.V == "networkd":
		return len(network.Bonds)+len(network.VLANs) == 0
	}
	return m.profile.NetworkManager() && !m.profile.OldKernel()
}

// assignNameserversToLink moves the nameservers from the node's primary link to the link that routes to them, because
// systemd-resolved sends a link's queries only through that link. If the spec determines no single link for all
// nameservers, they become global nameservers, and the routing table decides. Listing them on several links would give
// pods duplicate nameservers.
func (m *machine) assignNameserversToLink(network *node.Network, own *node.Link) {
	if m.profile.NetworkManager() { // these OSes use a plain resolv.conf, without per-link nameservers
		return
	}
	links := slices.DeleteFunc(network.Links(), func(l *node.Link) bool { return !l.DHCP4 && len(l.Addresses) == 0 })
	var through []*node.Link
	for _, server := range own.Nameservers {
		candidates := candidateLinksTo(server, links)
		if server.Is6() && server.IsLinkLocalUnicast() {
			candidates = []*node.Link{own}
		}
		if len(candidates) != 1 || (through != nil && through[0] != candidates[0]) {
			m.planGlobalNameservers(own)
			return
		}
		through = candidates
	}
	if through == nil || through[0] == own {
		return
	}
	through[0].Nameservers = own.Nameservers
	through[0].Search = own.Search
	own.Nameservers = nil
	own.Search = nil
}

// candidateLinksTo returns the links through which the machine may route packets to an IP address. Routes from DHCP
// and IPv6 routers are unknown at plan time, so links with such routes are excluded only if the IP address is in a
// static subnet.
func candidateLinksTo(address netip.Addr, links []*node.Link) []*node.Link {
	longest := -1
	for _, l := range links {
		longest = max(longest, longestRoutePrefix(l, address))
	}
	inSubnet := func(l *node.Link) bool { return longest >= 0 && longestPrefix(l.Addresses, address) == longest }
	isLocal := slices.ContainsFunc(links, inSubnet)
	return slices.DeleteFunc(slices.Clone(links), func(l *node.Link) bool {
		learnsRoutes := (address.Is4() && l.DHCP4) || (address.Is6() && l.AcceptsRA())
		hasBestRoute := longest >= 0 && longestRoutePrefix(l, address) == longest
		return !hasBestRoute && (isLocal || !learnsRoutes)
	})
}

// longestRoutePrefix returns the prefix length of the link's most specific static route to an IP address, or -1.
func longestRoutePrefix(l *node.Link, address netip.Addr) int {
	prefixes := slices.Clone(l.Addresses)
	for _, r := range l.Routes {
		prefixes = append(prefixes, r.To)
	}
	for _, gateway := range []netip.Addr{l.Gateway, l.Gateway6} {
		// An unset gateway yields an invalid prefix, which matches nothing.
		prefixes = append(prefixes, netip.PrefixFrom(gateway, 0))
	}
	return longestPrefix(prefixes, address)
}

// longestPrefix returns the length of the longest prefix that contains an address, or -1.
func longestPrefix(prefixes []netip.Prefix, address netip.Addr) int {
	longest := -1
	for _, p := range prefixes {
		if p.Contains(address) {
			longest = max(longest, p.Bits())
		}
	}
	return longest
}

// planGlobalNameservers moves a link's nameservers into the configuration of systemd-resolved. The domain "~." gives
// them precedence over nameservers from IPv6 routers (resolved.conf(5)).
func (m *machine) planGlobalNameservers(own *node.Link) {
	var servers []string
	for _, server := range own.Nameservers {
		if server.IsLinkLocalUnicast() {
			server = server.WithZone(own.Name) // IPv4 addresses get no zone
		}
		servers = append(servers, server.String())
	}
	domains := append(slices.Clone(own.Search), "~.")
	text := "[Resolve]\nDNS=" + strings.Join(servers, " ") + "\nDomains=" + strings.Join(domains, " ") + "\n"
	m.addText(node.ResolvedFile, text, m.Network.Nameservers.At)
	own.Nameservers = nil
	own.Search = nil
}
