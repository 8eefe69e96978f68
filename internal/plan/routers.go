package plan

import (
	"slices"

	"muster/internal/node"
)

// skipRouterAdvertisementWait lets NICs without DHCP come up without waiting for an IPv6 router advertisement. Up to
// systemd 253, networkd considers such a NIC configured only after an advertisement, or after 12 seconds. With
// ConfigureWithoutCarrier, networkd does not wait, and still accepts later advertisements. The network still counts as
// online only with a carrier. Source: link_check_ready in networkd-link.c of 249, 252 and 254. NetworkManager does not
// wait for IPv6.
//
// With this setting, a NIC keeps its routes when it loses carrier. It is therefore not set on a NIC whose default
// route should fail over to another NIC.
func skipRouterAdvertisementWait(network *node.Network) {
	links := slices.DeleteFunc(network.Links(), func(l *node.Link) bool { // a bond member has no IPv6 address
		return slices.ContainsFunc(network.Bonds, func(b node.Bond) bool { return slices.Contains(b.Interfaces, l.Name) })
	})
	for _, l := range links {
		replaced := mayHaveDefaultRoute(l) &&
			slices.ContainsFunc(links, func(other *node.Link) bool { return other != l && mayHaveDefaultRoute(other) })
		l.WithoutCarrier = !l.DHCP4 && !l.Gateway6.IsValid() && !l.Optional && !replaced
	}
}

// mayHaveDefaultRoute reports whether a link has a default route, or may get one from DHCP.
func mayHaveDefaultRoute(l *node.Link) bool {
	return l.DHCP4 || l.Gateway.IsValid() || defaultRoute(*l) != nil
}
