package plan

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// planNetwork plans the network cards. Without a network block the machine uses DHCP.
func (m *machine) planNetwork() {
	n := m.Network
	if !n.Known() || m.Node == nil {
		return
	}
	link := node.Link{Name: linkName(m.Target), MTU: n.MTU.V, At: n.At}
	if prefix, static := m.StaticAddress(); static {
		link.Addresses = append(link.Addresses, prefix)
		link.Gateway, link.Gateway6 = n.Gateway.V.Parsed, n.Gateway.V.IPv6
	} else {
		link.DHCP4 = true
	}
	link.Addresses = append(link.Addresses, decode.Parsed(n.Addresses)...)
	link.Nameservers = Nameservers(n)
	link.Search = decode.Strings(n.Search)
	link.Routes = m.routes(n.Routes)
	if link.Gateway.IsValid() && link.Addresses[0].IsSingleIP() {
		onLink := node.Route{To: netip.PrefixFrom(netip.IPv4Unspecified(), 0), Via: link.Gateway, OnLink: true, At: n.Gateway.At}
		link.Routes = slices.Insert(link.Routes, 0, onLink)
		link.Gateway = netip.Addr{}
	}
	network := &node.Network{Ethernets: m.ethernets(n), Bonds: m.bonds(n), VLANs: m.vlans(n)}
	m.placeLink(network, link)
	if own := m.IPv6Address(); own.IsValid() && n.Static() { // last, as NetworkManager's files have it
		placed := ownLink(network, link.Name)
		placed.Addresses = append(placed.Addresses, own)
	}
	m.ignoreRouterAdvertisements(network)
	m.assignNameserversToLink(network, ownLink(network, link.Name))
	m.ignoreNameserversFromDHCP(network, ownLink(network, link.Name))
	m.routeServiceSubnet(network, ownLink(network, link.Name))
	skipRouterAdvertisementWait(network)
	m.planNetworkd(network)
	m.planNetworkManager(network)
	m.planNICNames(network.Ethernets)
	m.planMissingNICs(network.Ethernets)
	m.checkVLANNames(network.VLANs)
	m.config.Network = network
	m.config.NetworkInMetaData = m.profile.Format.V == "cloud-init" && spec.Platforms[m.Platform.V].NetworkInMetaData
}

// routeServiceSubnet adds a route to the Service subnet if a static network has none, as without a gateway. The
// kernel needs a route for a connection before kube-proxy can redirect it. DHCP on another NIC may offer no router.
//
// The next hop is the node's own IP address, which Linux treats as a route without a next hop. Every network renderer
// can express this form.
func (m *machine) routeServiceSubnet(network *node.Network, own *node.Link) {
	address, static := m.StaticAddress()
	services := m.Cluster.Spec.Kubernetes.Networking.ServiceSubnet.V.Parsed.Masked()
	hasRoute := func(l *node.Link) bool {
		return l.Gateway.IsValid() ||
			slices.ContainsFunc(l.Routes, func(r node.Route) bool { return r.To.Bits() <= services.Bits() && r.To.Overlaps(services) })
	}
	if static && !slices.ContainsFunc(network.Links(), hasRoute) {
		own.Routes = append(own.Routes, node.Route{To: services, Via: address.Addr()})
	}
}

// Nameservers returns those of IPv4 first. NetworkManager has a list for each family, and so all systems get the same order.
func Nameservers(n spec.Network) []netip.Addr {
	var all []netip.Addr
	for _, server := range n.Nameservers.Items {
		address, _ := netip.ParseAddr(server.V) // the rules refuse other texts
		all = append(all, address)
	}
	slices.SortStableFunc(all, func(a, b netip.Addr) int { return cmp.Compare(a.BitLen(), b.BitLen()) })
	return all
}

// linkName returns the name of the interface with the machine's own address, or "" without a network block. A card
// that is found by its MAC address also gets a name, because cloud-init's older renderers need one.
func linkName(t spec.Target) string {
	if t.Node == nil || !t.Network.Known() {
		return ""
	}
	return t.Network.Card()
}

// placeLink gives the machine's own address to its interface: the bond or VLAN of that name, or else a card. Cards
// below bonds and VLANs get no address.
func (m *machine) placeLink(network *node.Network, link node.Link) {
	for i := range network.Bonds {
		for _, name := range network.Bonds[i].Interfaces {
			addCard(network, name, network.Bonds[i].At)
		}
	}
	if virtual := virtualLink(network, link.Name); virtual != nil {
		*virtual = mergeLinks(*virtual, link)
	} else {
		network.Ethernets = append([]node.Ethernet{{Link: link, MAC: strings.ToLower(m.Node.MAC.V)}}, network.Ethernets...)
	}
	for _, v := range network.VLANs {
		if virtualLink(network, v.Parent) == nil {
			addCard(network, v.Parent, m.Network.At)
		}
	}
}

// ownLink returns the interface to which placeLink gave the machine's own address.
func ownLink(network *node.Network, name string) *node.Link {
	return cmp.Or(virtualLink(network, name), &network.Ethernets[0].Link)
}

// virtualLink returns the bond or VLAN with a name, or nil.
func virtualLink(network *node.Network, name string) *node.Link {
	for i := range network.Bonds {
		if network.Bonds[i].Name == name {
			return &network.Bonds[i].Link
		}
	}
	for i := range network.VLANs {
		if network.VLANs[i].Name == name {
			return &network.VLANs[i].Link
		}
	}
	return nil
}

// addCard adds a card below a bond or VLAN, so that it is switched on, unless the network has it already.
func addCard(network *node.Network, name string, at problem.At) {
	if !slices.ContainsFunc(network.Ethernets, func(e node.Ethernet) bool { return e.Name == name }) {
		network.Ethernets = append(network.Ethernets, node.Ethernet{Link: node.Link{Name: name, At: at}})
	}
}

// mergeLinks merges the machine's own link with the settings of the bond or VLAN that carries it.
func mergeLinks(own, machine node.Link) node.Link {
	machine.Addresses = append(machine.Addresses, own.Addresses...)
	machine.Routes = append(machine.Routes, own.Routes...)
	if own.MTU != 0 {
		machine.MTU = own.MTU
	}
	machine.DHCP4 = machine.DHCP4 && len(own.Addresses) == 0
	return machine
}

// furtherMetric is the metric of default routes that a further card gets from DHCP. The default route of
// network.interface has a lower metric and comes first: 0 for a gateway, and for DHCP 100 with netplan and 1024 with
// systemd-networkd alone. Unlike netplan's use-routes: false, a metric leaves a default route for a machine whose main
// NIC has no gateway, as under Vagrant.
const furtherMetric = 2000

// ethernets returns the further cards.
func (m *machine) ethernets(n spec.Network) []node.Ethernet {
	var out []node.Ethernet
	for _, e := range n.Ethernets.Entries {
		c := e.Value
		link := m.link(e.Key, e.At, c.LinkSettings)
		link.DHCP4, link.Optional = c.DHCP4.V, c.Optional.V
		if c.DHCP4.V {
			link.DHCPMetric = furtherMetric
		}
		out = append(out, node.Ethernet{Link: link, MAC: strings.ToLower(c.Match.MACAddress.V)})
	}
	return out
}

func (m *machine) bonds(n spec.Network) []node.Bond {
	var out []node.Bond
	for _, e := range n.Bonds.Entries {
		p := e.Value.Parameters
		interval := p.MIIMonitorInterval.V
		if !p.MIIMonitorInterval.Set {
			interval = 100 // Linux's default is to check no links, so that the bond would not notice a lost one
		}
		out = append(out, node.Bond{
			Link:       m.link(e.Key, e.At, e.Value.LinkSettings),
			Interfaces: decode.Strings(e.Value.Interfaces), Mode: p.Mode.V, MIIMonitorMillis: interval,
			LACPRate: p.LACPRate.V, TransmitHash: p.TransmitHashPolicy.V,
		})
	}
	return out
}

func (m *machine) vlans(n spec.Network) []node.VLAN {
	var out []node.VLAN
	for _, e := range n.VLANs.Entries {
		out = append(out, node.VLAN{
			Link: m.link(e.Key, e.At, e.Value.LinkSettings),
			ID:   e.Value.ID.V, Parent: e.Value.Link.V,
		})
	}
	return out
}

func (m *machine) link(name string, at problem.At, own spec.LinkSettings) node.Link {
	return node.Link{Name: name, Addresses: decode.Parsed(own.Addresses), Routes: m.routes(own.Routes), MTU: own.MTU.V, At: at}
}

func (m *machine) routes(l spec.List[spec.Route]) []node.Route {
	var out []node.Route
	for _, r := range l.Items {
		to := r.To.V.Parsed
		if !to.IsValid() { // default
			to = netip.PrefixFrom(netip.IPv4Unspecified(), 0)
		}
		out = append(out, node.Route{To: to, Via: r.Via.V.Parsed, Metric: r.Metric.V, OnLink: r.OnLink.V,
			At: r.Metric.At.Or(r.OnLink.At)})
	}
	return out
}
