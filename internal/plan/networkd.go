package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/node"
)

// planNetworkd writes systemd-networkd files for NICs that cloud-init renders incorrectly: those with several IP
// addresses or routes, with an on-link route, or that ignore router advertisements or nameservers from DHCP.
// cloud-init puts all addresses into one section up to 22.3, and all routes up to 22.4. networkd then uses only the
// last of each, and no default route. cloud-init therefore configures only the machine's primary IP address and
// default route. Muster's files have the full configuration, sort before cloud-init's, and take effect when
// muster-modules.service starts.
func (m *machine) planNetworkd(network *node.Network) {
	if m.profile.Format.V != "cloud-init" || m.profile.NetworkRenderer.V != "networkd" {
		return
	}
	if len(network.Bonds)+len(network.VLANs) > 0 {
		n := m.Network
		m.problems.Warnf(n.Bonds.At.Or(n.VLANs.At), "use a profile of another OS, or set them up in the image",
			"cloud-init cannot create bonds and VLANs on %s", m.profile.Name.V)
		return
	}
	written := false
	for i := range network.Ethernets {
		nic := &network.Ethernets[i]
		routes := len(nic.Routes)
		if nic.Gateway.IsValid() {
			routes++
		}
		if len(nic.Addresses) < 2 && routes < 2 && !nic.DHCPWithoutDNS && !nic.WithoutRA && !slices.ContainsFunc(nic.Routes, isOnLink) {
			// The drop-in takes effect only from the second boot on, because cloud-init writes it after the network is
			// online.
			if nic.WithoutCarrier {
				m.addText("/etc/systemd/network/10-cloud-init-"+nic.Name+".network.d/muster.conf",
					"[Network]\n"+configureWithoutCarrierLine, nic.At)
			}
			continue
		}
		m.addText("/etc/systemd/network/05-muster-"+nic.Name+".network", networkdFile(*nic), nic.At)
		nic.Addresses = nic.Addresses[:min(1, len(nic.Addresses))]
		nic.Routes = defaultRoute(nic.Link)
		if slices.ContainsFunc(nic.Routes, isOnLink) { // without the flag, networkd would wait for a route to the gateway
			m.warnIfSnippetsLackGateway(nic.Routes[0])
			nic.Routes = nil
		}
		nic.DHCPWithoutDNS = false
		written = true
		nic.Gateway6 = netip.Addr{} // the IPv6 address was removed above
	}
	if written {
		m.addUnit(node.Unit{Name: "muster-modules.service", DropIns: []node.DropIn{{Name: "10-muster-network.conf",
			Contents: "[Service]\nExecStartPre=-/usr/bin/networkctl reload\n"}}})
	}
}

func isOnLink(r node.Route) bool { return r.OnLink }

func (m *machine) warnIfSnippetsLackGateway(route node.Route) {
	if len(m.CloudConfig.Items) > 0 {
		m.problems.Warnf(route.At, "move what needs the gateway to packages.extra and commands",
			"on %s, a gateway outside the subnet works only after the cloudConfig snippets have run", m.profile.Name.V)
	}
}

// configureWithoutCarrierLine is the networkd setting for node.Link.WithoutCarrier.
const configureWithoutCarrierLine = "ConfigureWithoutCarrier=yes\n"

// defaultRoute returns the link's default route from its Routes, or nil if it has none or has a Gateway.
func defaultRoute(l node.Link) []node.Route {
	for _, r := range l.Routes {
		if r.To.Bits() == 0 && !l.Gateway.IsValid() {
			return []node.Route{r}
		}
	}
	return nil
}

// networkdFile returns the .network file of a NIC. The file matches the NIC by the name that planNICNames has ensured.
func networkdFile(nic node.Ethernet) string {
	var b strings.Builder
	fmt.Fprintf(&b, "[Match]\nName=%s\n", nic.Name)
	if nic.MTU != 0 {
		fmt.Fprintf(&b, "\n[Link]\nMTUBytes=%d\n", nic.MTU)
	}
	b.WriteString("\n[Network]\n")
	if nic.DHCP4 {
		b.WriteString("DHCP=ipv4\n")
	}
	for _, address := range nic.Addresses {
		fmt.Fprintf(&b, "Address=%s\n", address)
	}
	if nic.Gateway.IsValid() {
		fmt.Fprintf(&b, "Gateway=%s\n", nic.Gateway)
	}
	if nic.Gateway6.IsValid() {
		fmt.Fprintf(&b, "Gateway=%s\n", nic.Gateway6)
	}
	if !nic.AcceptsRA() {
		b.WriteString("IPv6AcceptRA=no\n")
	}
	if nic.WithoutCarrier {
		b.WriteString(configureWithoutCarrierLine)
	}
	for _, server := range nic.Nameservers {
		fmt.Fprintf(&b, "DNS=%s\n", server)
	}
	if len(nic.Search) > 0 {
		fmt.Fprintf(&b, "Domains=%s\n", strings.Join(nic.Search, " "))
	}
	if nic.DHCPMetric != 0 || nic.DHCPWithoutDNS {
		b.WriteString("\n[DHCPv4]\n")
	}
	if nic.DHCPMetric != 0 {
		fmt.Fprintf(&b, "RouteMetric=%d\n", nic.DHCPMetric)
	}
	if nic.DHCPWithoutDNS {
		b.WriteString("UseDNS=no\n")
	}
	for _, r := range nic.Routes {
		fmt.Fprintf(&b, "\n[Route]\nDestination=%s\nGateway=%s\n", r.To, r.Via)
		if r.Metric != 0 {
			fmt.Fprintf(&b, "Metric=%d\n", r.Metric)
		}
		if r.OnLink {
			b.WriteString("GatewayOnLink=yes\n")
		}
	}
	return b.String()
}
