package plan

import (
	"slices"

	"muster/internal/node"
)

// skipRouterAdvertisementWait lets cards without DHCP start without waiting for a router of IPv6. Up to systemd 253
// networkd calls such a card
// configured only when a router has announced itself, or after 12 seconds. It does not wait if it may set the card up without a cable,
// and still follows a router that announces itself later. The network is online only with a cable, as before. Source: link_check_ready
// in networkd-link.c of 249, 252 and 254. NetworkManager does not wait for IPv6.
//
// Such a card keeps its routes when it loses its cable. So a card whose default route another one would replace is left as it is.
func skipRouterAdvertisementWait(network *node.Network) {
	links := slices.DeleteFunc(network.Links(), func(l *node.Link) bool { // a card in a bond has no IPv6
		return slices.ContainsFunc(network.Bonds, func(b node.Bond) bool { return slices.Contains(b.Interfaces, l.Name) })
	})
	for _, l := range links {
		replaced := mayHaveDefaultRoute(l) &&
			slices.ContainsFunc(links, func(other *node.Link) bool { return other != l && mayHaveDefaultRoute(other) })
		l.WithoutCarrier = !l.DHCP4 && !l.Gateway6.IsValid() && !l.Optional && !replaced
	}
}

// mayHaveDefaultRoute reports whether an interface may have a default route.
func mayHaveDefaultRoute(l *node.Link) bool {
	return l.DHCP4 || l.Gateway.IsValid() || defaultRoute(*l) != nil
}
