package plan

import (
	"fmt"
	"net/netip"
	"strings"

	"muster/internal/node"
)

// planNetworkd writes the files of systemd-networkd for cards with several addresses or routes, because cloud-init writes
// them wrongly: up to 22.3 all addresses are in one section, and up to 22.4 all routes are. networkd then takes only the
// last ones, and no default route. So cloud-init sets up what it can, the machine's own address and its default route.
// Muster's files, which networkd prefers by their names, have everything. They come into force with muster-modules.service.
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
		if len(nic.Addresses) < 2 && routes < 2 {
			if nic.WithoutCarrier { // for all starts but the first: cloud-init writes this file when the network is online
				m.addText("/etc/systemd/network/10-cloud-init-"+nic.Name+".network.d/muster.conf",
					"[Network]\n"+configureWithoutCarrierLine, nic.At)
			}
			continue
		}
		m.addText("/etc/systemd/network/05-muster-"+nic.Name+".network", networkdFile(*nic), nic.At)
		nic.Addresses = nic.Addresses[:min(1, len(nic.Addresses))]
		nic.Routes = defaultRoute(nic.Link)
		written = true
		nic.Gateway6 = netip.Addr{} // its address is not the first
	}
	if written {
		m.addUnit(node.Unit{Name: "muster-modules.service", DropIns: []node.DropIn{{Name: "10-muster-network.conf",
			Contents: "[Service]\nExecStartPre=-/usr/bin/networkctl reload\n"}}})
	}
}

// configureWithoutCarrierLine is networkd's line for node.Link.WithoutCarrier.
const configureWithoutCarrierLine = "ConfigureWithoutCarrier=yes\n"

// defaultRoute returns the route of an interface for all other networks, if it has one and no gateway.
func defaultRoute(l node.Link) []node.Route {
	for _, r := range l.Routes {
		if r.To.Bits() == 0 && !l.Gateway.IsValid() {
			return []node.Route{r}
		}
	}
	return nil
}

// networkdFile returns the .network file of a card. The card has its name already: see planNICNames.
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
		fmt.Fprintf(&b, "Gateway=%s\nIPv6AcceptRA=no\n", nic.Gateway6)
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
	if nic.DHCPMetric != 0 {
		fmt.Fprintf(&b, "\n[DHCPv4]\nRouteMetric=%d\n", nic.DHCPMetric)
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
