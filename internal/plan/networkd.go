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
		card := &network.Ethernets[i]
		routes := len(card.Routes)
		if card.Gateway.IsValid() {
			routes++
		}
		if len(card.Addresses) < 2 && routes < 2 {
			if card.WithoutCarrier { // for all starts but the first: cloud-init writes this file when the network is online
				m.addText("/etc/systemd/network/10-cloud-init-"+card.Name+".network.d/muster.conf", "[Network]\n"+withoutCarrier, card.At)
			}
			continue
		}
		m.addText("/etc/systemd/network/05-muster-"+card.Name+".network", networkdFile(*card), card.At)
		card.Addresses = card.Addresses[:min(1, len(card.Addresses))]
		card.Routes = defaultRoute(card.Link)
		written = true
		card.Gateway6 = netip.Addr{} // its address is not the first
	}
	if written {
		m.addUnit(node.Unit{Name: "muster-modules.service", DropIns: []node.DropIn{{Name: "10-muster-network.conf",
			Contents: "[Service]\nExecStartPre=-/usr/bin/networkctl reload\n"}}})
	}
}

// withoutCarrier is networkd's line for node.Link.WithoutCarrier.
const withoutCarrier = "ConfigureWithoutCarrier=yes\n"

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
func networkdFile(card node.Ethernet) string {
	var b strings.Builder
	fmt.Fprintf(&b, "[Match]\nName=%s\n", card.Name)
	if card.MTU != 0 {
		fmt.Fprintf(&b, "\n[Link]\nMTUBytes=%d\n", card.MTU)
	}
	b.WriteString("\n[Network]\n")
	if card.DHCP4 {
		b.WriteString("DHCP=ipv4\n")
	}
	for _, address := range card.Addresses {
		fmt.Fprintf(&b, "Address=%s\n", address)
	}
	if card.Gateway.IsValid() {
		fmt.Fprintf(&b, "Gateway=%s\n", card.Gateway)
	}
	if card.Gateway6.IsValid() {
		fmt.Fprintf(&b, "Gateway=%s\nIPv6AcceptRA=no\n", card.Gateway6)
	}
	if card.WithoutCarrier {
		b.WriteString(withoutCarrier)
	}
	for _, server := range card.Nameservers {
		fmt.Fprintf(&b, "DNS=%s\n", server)
	}
	if len(card.Search) > 0 {
		fmt.Fprintf(&b, "Domains=%s\n", strings.Join(card.Search, " "))
	}
	if card.DHCPMetric != 0 {
		fmt.Fprintf(&b, "\n[DHCPv4]\nRouteMetric=%d\n", card.DHCPMetric)
	}
	for _, r := range card.Routes {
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
