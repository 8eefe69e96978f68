package spec

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/problem"
)

var (
	addressTargetRules = []func(*validator, Target){ruleNetworkWhole, ruleAddressFromDHCP, ruleDefaultRouteTwice, ruleAddressNotGateway,
		ruleAdvertiseOnControlPlane, ruleIPv6Gateway}
	addressClusterRules = []func(*validator){ruleAddressInNetwork, ruleAddressOfHost, ruleSameNetwork, ruleRouteReachable}
)

// Rule: A control plane has an address, also if it uses DHCP, because the other machines look for it there. A static network
// needs an address and a mask, and a network block an interface, or a mac to find it by.
func ruleNetworkWhole(v *validator, t Target) {
	if t.Node == nil {
		return
	}
	n, address, instead := t.Network, below(t.Node.At, "address"), "write interface: ens33 here, or the node's mac"
	if len(n.Ethernets.Entries) > 0 {
		instead += "; ethernets is for further cards, so the card with the node's address does not belong there"
	}
	needs := func(there bool, at At, what, instead string) {
		if !there {
			v.errorf(at, instead, "%s", what)
		}
	}
	needs(!t.IsControlPlane() || t.Node.Address.Known(), address, "a control plane needs an address",
		"write for example address: 192.168.31.130; with DHCP, the one that the server always gives it")
	needs(!n.Static() || t.Node.Address.Known(), address, "a static network needs an address",
		"write the node's address, or move network to the nodes that it is for")
	needs(!n.Gateway.Known() || n.mask().Known(), below(n.At, "netmask"), "a static network needs a mask",
		"write netmask: 255.255.255.0 or prefixLength: 24")
	needs(!n.Known() || n.Interface.Known() || t.Node.MAC.Known(), below(n.At, "interface"),
		"a network block needs an interface, and "+t.Name.V+" has no mac to find it by",
		instead)
}

// Rule: A network block that has only an interface leaves the node's address to DHCP (a notice).
func ruleAddressFromDHCP(v *validator, t Target) {
	n := t.Network
	alone := !slices.ContainsFunc([]At{n.Nameservers.At, n.Search.At, n.MTU.At, n.Routes.At, n.Addresses.At, n.Ethernets.At, n.VLANs.At,
		n.Bonds.At}, At.Known)
	if mask := below(n.At, "netmask"); t.Node != nil && n.Known() && alone && !n.Static() && t.Node.Address.Set && !v.answered(mask) {
		v.noticef(mask, "write netmask or prefixLength to set them here",
			"without a mask DHCP has to give the nodes their addresses")
	}
}

// Rule: A machine has only one default route: the gateway, or a route without a metric.
func ruleDefaultRouteTwice(v *validator, t Target) {
	found, instead := t.Network.Gateway.Set, "leave one out"
	if v.facts.Profiles[t.Profile.V].KeepsRoutes {
		instead = "leave one out, or give this one a metric"
	}
	for _, route := range routes(t.Network) {
		if route.Metric.Set || !route.isDefault() {
			continue
		}
		if found {
			v.errorf(route.To.At, instead, "the network has a default route already")
		}
		found = true
	}
}

// Rule: A node's address is not its gateway's.
func ruleAddressNotGateway(v *validator, t Target) {
	if t.Node != nil && t.Node.Address.V.Parsed.IsValid() && t.Node.Address.V.Parsed == t.Network.Gateway.V.Parsed {
		v.errorf(t.Node.Address.At, "write the node's own address, or the gateway's right one", "%s is the gateway", t.Node.Address.V)
	}
}

// Rule: Control planes do not share an advertiseAddress. If there are several, it is written at the nodes. A worker
// has none.
func ruleAdvertiseOnControlPlane(v *validator, t Target) {
	advertised := t.Kubernetes.APIServer.AdvertiseAddress
	switch own := t.Node != nil && t.Node.Kubernetes.APIServer.AdvertiseAddress.Set; {
	case !advertised.Set:
	case t.Node != nil && t.IsControlPlane() && !own && len(v.ControlPlanes()) > 1:
		v.errorf(advertised.At, "write it at each node, or leave it out: the node's address is the default",
			"several control planes cannot advertise one address")
	case own && !t.IsControlPlane():
		v.errorf(advertised.At, "leave it out", "a worker runs no API server")
	}
}

// widestPrefix is the prefix length of the widest network that nodes usually have.
const widestPrefix = 16

// Rule: A node's address is in the network of its gateway. If a mask leaves most nodes outside, the mask is wrong.
func ruleAddressInNetwork(v *validator) {
	for _, group := range v.byGateway() {
		gateway, apart := group[0].Network.Gateway, false
		widest := netip.PrefixFrom(gateway.V.Parsed, widestPrefix).Masked()
		var outside []Target
		var names []string
		for _, t := range group {
			if !networkOf(t).Contains(gateway.V.Parsed) {
				outside, names = append(outside, t), append(names, t.Name.V)
			}
			apart = apart || networkOf(t) != networkOf(group[0]) && widest.Contains(t.Node.Address.V.Parsed)
		}
		switch own := networkOf(group[0]); {
		case apart && 2*len(outside) > len(group) && !own.IsSingleIP():
			v.errorf(outside[0].Network.mask(), "write a wider mask, or give them a network block of their own",
				"the gateway's network %s does not contain %s", netip.PrefixFrom(gateway.V.Parsed, own.Bits()).Masked(),
				problem.Names(names))
		case len(outside) == len(group):
			instead := "write the gateway's address in " + own.String()
			if own.IsSingleIP() {
				instead = fmt.Sprintf("write routes: [{to: default, via: %s, on-link: true}] in place of gateway, if the profile keeps "+
					"them, or else a prefix length of a network that the gateway is in as well", gateway.V)
			}
			v.errorf(gateway.At, instead, "%s is outside the node network %s of %s", gateway.V, own, group[0].Name.V)
		default:
			for _, t := range outside {
				own, _ := t.StaticAddress()
				v.errorf(t.Node.Address.At, "write an address of that network, or give the node a network block of its own",
					"%s is outside the node network %s", own.Addr(), netip.PrefixFrom(gateway.V.Parsed, own.Bits()).Masked())
			}
		}
	}
}

// mask returns the place of netmask or prefixLength, whichever is set.
func (n Network) mask() At {
	return cmp.Or(n.PrefixLength.At, n.Netmask.At)
}

// Rule: A node's address and its gateway are neither the address of their network itself nor its broadcast address.
func ruleAddressOfHost(v *validator) {
	for _, t := range v.targets {
		own, ok := t.StaticAddress()
		if !ok || own.Bits() > maxNodePrefix || v.failed[t.Network.mask().Path] { // a /31 or /32 has neither
			continue
		}
		for _, address := range []Value[Address]{t.Node.Address, t.Network.Gateway} {
			if a := address.V.Parsed; a == own.Masked().Addr() || a == broadcast(own) {
				v.errorf(address.At, "write the address of a machine in the network",
					"%s is the address of the network %s itself, or its broadcast address", a, own.Masked())
			}
		}
	}
}

// Rule: Without a gateway and routes, all nodes with a static network are in the same network.
func ruleSameNetwork(v *validator) {
	var first Target
	for _, t := range v.targets {
		prefix, static := t.StaticAddress()
		if !static || t.Network.Gateway.Known() || len(routes(t.Network)) > 0 {
			continue
		}
		switch {
		case first.Node == nil:
			first = t
		case prefix.Masked() != networkOf(first):
			v.errorf(t.Node.Address.At, "write an address of that network, or give network.gateway or routes",
				"%s is outside the network %s of %s, and there is no gateway", prefix.Addr(), networkOf(first), first.Name.V)
		}
	}
}

// byGateway groups the nodes with a static network by the line that has their gateway, in the order of the file.
func (v *validator) byGateway() [][]Target {
	var groups [][]Target
	index := map[string]int{}
	for _, t := range v.targets {
		_, static := t.StaticAddress()
		if !static || !t.Network.Gateway.V.Parsed.IsValid() {
			continue
		}
		at := t.Network.Gateway.Path
		if _, met := index[at]; !met {
			index[at] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[at]] = append(groups[index[at]], t)
	}
	return groups
}

// networkOf returns the network of a node's static address.
func networkOf(t Target) netip.Prefix {
	prefix, _ := t.StaticAddress()
	return prefix.Masked()
}

// routedLink is an interface with its routes and its addresses, except the node's own. A wrong address is the zero
// value.
type routedLink struct {
	name      string
	addresses []netip.Prefix
	routes    []Route
	// dhcp is true if the interface also gets an address from DHCP, which is not known here.
	dhcp bool
}

// routedLinks returns the interfaces of a network block. The first one has the node's own address: a card, a bond or
// a VLAN.
func routedLinks(n Network) []routedLink {
	all := []routedLink{{name: n.Interface.V, addresses: decode.Parsed(n.Addresses), routes: slices.Clone(n.Routes.Items)}}
	add := func(name string, addresses List[Value[Prefix]], routes List[Route]) {
		if name != n.Interface.V {
			all = append(all, routedLink{name: name, addresses: decode.Parsed(addresses), routes: routes.Items})
			return
		}
		all[0].addresses = append(all[0].addresses, decode.Parsed(addresses)...)
		all[0].routes = append(all[0].routes, routes.Items...)
	}
	for _, bond := range n.Bonds.Entries {
		add(bond.Key, bond.Value.Addresses, bond.Value.Routes)
	}
	for _, vlan := range n.VLANs.Entries {
		add(vlan.Key, vlan.Value.Addresses, vlan.Value.Routes)
	}
	for _, card := range n.Ethernets.Entries {
		all = append(all, routedLink{card.Key, decode.Parsed(card.Value.Addresses), card.Value.Routes.Items, card.Value.DHCP4.V})
	}
	return all
}

// Rule: A route's next hop is in a network of its interface, or the route is on-link. Linux refuses any other
// ("Nexthop has invalid gateway"). Networks from DHCP are not known to the rule.
func ruleRouteReachable(v *validator) {
	for _, t := range v.targets {
		if t.Node == nil {
			continue
		}
		own, static := t.StaticAddress()
		known := static && !v.failed[t.Node.Address.Path] && !v.failed[t.Network.Gateway.Path] && !v.failed[t.Network.mask().Path]
		for i, link := range routedLinks(t.Network) {
			if i == 0 {
				link.addresses = append(link.addresses, own)
			}
			if i > 0 && !link.dhcp || i == 0 && known {
				v.checkNextHops(t, link)
			}
		}
	}
}

func (v *validator) checkNextHops(t Target, link routedLink) {
	var networks []string
	for _, address := range link.addresses {
		if !address.IsValid() {
			return // ruleFurtherAddress refuses it
		}
		networks = append(networks, address.Masked().String())
	}
	instead := fmt.Sprintf("write a router's address in %s, or other routes at %s", strings.Join(networks, " or "), t.Name.V)
	if len(networks) == 0 {
		instead = fmt.Sprintf("write addresses of %s at %s, one of them in the router's network", link.name, t.Name.V)
	}
	for _, route := range link.routes {
		via := route.Via.V.Parsed
		if via.IsValid() && !route.OnLink.V && !slices.ContainsFunc(link.addresses, func(p netip.Prefix) bool { return p.Contains(via) }) {
			v.errorf(route.Via.At, instead, "%s has no address in the network of %s on this interface", t.Name.V, via)
		}
	}
}
