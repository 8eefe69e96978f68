package plan

import (
	"slices"

	"muster/internal/node"
	"muster/profiles"
)

// ignoreRouterAdvertisements applies network.accept-ra: false to all interfaces.
func (m *machine) ignoreRouterAdvertisements(network *node.Network) {
	accept := m.Network.AcceptRA
	if !accept.Set || accept.V {
		return
	}
	if !HasNetworkDaemon(m.profile) {
		m.problems.Errorf(accept.At, `set net.ipv6.conf.`+m.Network.Card()+`.accept_ra: "0" in system.sysctl`,
			"the cloud-init of %s drops this setting", m.profile.Name.V)
		return
	}
	for _, l := range linksWithIPv6(network) {
		l.WithoutRA = l.AcceptsRA()
	}
}

// HasNetworkDaemon reports whether systemd-networkd or NetworkManager is known to configure a profile's interfaces.
// Both process router advertisements themselves, and do not follow the kernel's accept_ra settings. Images of
// CentOS 7 may not run NetworkManager.
func HasNetworkDaemon(p *profiles.Profile) bool {
	renderer := p.NetworkRenderer.V
	return p.Format.V != "cloud-init" || renderer == "netplan" || renderer == "networkd" || (p.NetworkManager() && !p.OldKernel())
}

// linksWithIPv6 returns all interfaces except the members of bonds, which have no IPv6 address.
func linksWithIPv6(network *node.Network) []*node.Link {
	return slices.DeleteFunc(network.Links(), func(l *node.Link) bool {
		return slices.ContainsFunc(network.Bonds, func(b node.Bond) bool { return slices.Contains(b.Interfaces, l.Name) })
	})
}

// skipRouterAdvertisementWait lets NICs without DHCP come up without waiting for an IPv6 router advertisement. Up to
// systemd 253, networkd considers such a NIC configured only after an advertisement, or after 12 seconds. With
// ConfigureWithoutCarrier, networkd does not wait, and still accepts later advertisements. The network still counts as
// online only with a carrier. Source: link_check_ready in networkd-link.c of 249, 252 and 254. NetworkManager does not
// wait for IPv6.
//
// With this setting, a NIC keeps its routes when it loses carrier. It is therefore not set on a NIC whose default
// route should fail over to another NIC.
func skipRouterAdvertisementWait(network *node.Network) {
	links := linksWithIPv6(network)
	for _, l := range links {
		replaced := mayHaveDefaultRoute(l) &&
			slices.ContainsFunc(links, func(other *node.Link) bool { return other != l && mayHaveDefaultRoute(other) })
		l.WithoutCarrier = !l.DHCP4 && l.AcceptsRA() && !l.Optional && !replaced
	}
}

// mayHaveDefaultRoute reports whether a link has a default route, or may get one from DHCP.
func mayHaveDefaultRoute(l *node.Link) bool {
	return l.DHCP4 || l.Gateway.IsValid() || defaultRoute(*l) != nil
}
