package spec

import (
	"cmp"
	"net/netip"
	"slices"

	"muster/internal/decode"
)

var (
	addressTargetRules = []func(*validator, Target){ruleNetworkWhole, ruleDefaultRouteTwice, ruleAdvertiseOnControlPlane,
		ruleIPv6GatewayReachable, ruleRouterAdvertisementsNeeded}
	addressClusterRules = []func(*validator){ruleAddressInNetwork, ruleAddressOfHost, ruleSameNetwork, ruleRouteReachable}
)

// Rule: A control plane has an address, also if it uses DHCP, because the other machines look for it there. A static network
// needs an address and a mask, and a network block an interface, or a mac to find it by.
func ruleNetworkWhole(v *validator, t Target) {
	if t.Node == nil {
		return
	}
	n := t.Network
	address := below(t.Node.At, "address")
	instead := "set the node's mac, or set interface here to the name that ip link shows"
	if nic := DefaultNICName(v.profile(t), t.Platform.V); nic != "" {
		instead += " (usually " + nic + ")"
	}
	if len(n.Ethernets.Entries) > 0 {
		instead += "; ethernets is for further NICs, so the NIC with the node's address does not belong there"
	}
	needs := func(there bool, at At, what, instead string) {
		if !there {
			v.errorf(at, instead, "%s", what)
		}
	}
	needs(!t.IsControlPlane() || t.Node.Address.Known(), address, "a control plane needs an address",
		"use, for example, address: 192.168.31.130; with DHCP, use the node's reserved address")
	needs(!n.Static() || t.Node.Address.Known(), address, "a static network needs an address",
		"set the node's address, or move network to the nodes that it is for")
	needs(!n.Gateway.Known() || n.mask().Known(), below(n.At, "prefixLength"), "a static network needs a mask",
		"set prefixLength: 24 for the mask 255.255.255.0")
	needs(!n.Known() || n.Interface.Known() || t.Node.MAC.Known(), below(n.At, "interface"),
		"a network block needs an interface, and "+t.Name.V+" has no mac to find it by",
		instead)
}

// Rule: A machine has only one default route: the gateway, or a route without a metric.
func ruleDefaultRouteTwice(v *validator, t Target) {
	found, instead := t.Network.Gateway.Set, "remove one of them"
	if p := v.profile(t); p.Format.V == "ignition" || p.NetworkRenderer.V == "netplan" { // others drop a metric
		instead = "remove one of them, or give this one a metric"
	}
	for _, route := range routes(t.Network) {
		if route.Metric.Set || !isDefaultRoute(route.To.V.String()) {
			continue
		}
		if found {
			v.errorf(route.To.At, instead, "the network has a default route already")
		}
		found = true
	}
}

// Rule: Control planes do not share an advertiseAddress. If there are several, it is written at the nodes.
func ruleAdvertiseOnControlPlane(v *validator, t Target) {
	advertised := t.Kubernetes.APIServer.AdvertiseAddress
	if advertised.Set && t.Node != nil && t.IsControlPlane() && scopeRank(advertised.Path) < 2 && len(v.ControlPlanes()) > 1 {
		v.errorf(advertised.At, "set it for each node, or remove it: the node's address is the default",
			"several control planes cannot advertise one address")
	}
}

// Rule: A node's address is in the network of its gateway. Of the nodes with one gateway, all may be outside because of the gateway,
// several because of the mask, and one because of its address. A /32 reaches any gateway on its link.
func ruleAddressInNetwork(v *validator) {
	outside, fits := map[At][]Target{}, map[At]bool{}
	for _, t := range v.targets {
		switch gateway := t.Network.Gateway; {
		case networkOf(t).IsSingleIP():
		case networkOf(t).Contains(gateway.V.Parsed):
			fits[gateway.At] = true
		case networkOf(t).IsValid() && gateway.V.Parsed.IsValid():
			outside[gateway.At] = append(outside[gateway.At], t)
		}
	}
	for _, first := range v.targets {
		gateway, own := first.Network.Gateway, networkOf(first)
		nodes := outside[gateway.At]
		if len(nodes) == 0 || nodes[0].Node != first.Node {
			continue
		}
		at, instead := gateway.At, "use a gateway in "+own.String()+", or a wider mask"
		switch {
		case fits[at] && len(nodes) > 1:
			at, instead = first.Network.mask(), "use a wider mask, or give the nodes outside it their own network block"
		case fits[at]:
			at, instead = first.Node.Address.At, "use an address in the gateway's network, or give the node its own network block"
		}
		v.errorf(at, instead, "the gateway %s is outside the node network %s of %s", gateway.V, own, first.Name.V)
	}
}

// mask returns the place of netmask or prefixLength, whichever is set.
func (n Network) mask() At {
	return cmp.Or(n.PrefixLength.At, n.Netmask.At)
}

// Rule: A node's address is not its gateway's. Neither of them is the address of their network itself, or its broadcast address.
func ruleAddressOfHost(v *validator) {
	for _, t := range v.targets {
		own, ok := t.StaticAddress()
		if !ok || v.failed[t.Network.mask().Path] {
			continue
		}
		if own.Addr() == t.Network.Gateway.V.Parsed {
			v.errorf(t.Node.Address.At, "correct the node's address or the gateway", "%s is the gateway", own.Addr())
		}
		for _, address := range []Value[Address]{t.Node.Address, t.Network.Gateway} {
			if isEdge(own, address.V.Parsed) {
				v.errorf(address.At, "use a host address in the network",
					"%s is the address of the network %s itself, or its broadcast address", address.V, own.Masked())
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
			v.errorf(t.Node.Address.At, "use an address in that network, or set network.gateway or routes",
				"%s is outside the network %s of %s, and there is no gateway", prefix.Addr(), networkOf(first), first.Name.V)
		}
	}
}

// networkOf returns the network of a node's static address.
func networkOf(t Target) netip.Prefix {
	prefix, _ := t.StaticAddress()
	return prefix.Masked()
}

// networksOn returns the networks of a node's interface. One that is wrong, or comes from DHCP, is not valid.
func (t Target) networksOn(name string) (networks []netip.Prefix) {
	for _, link := range allLinks(t.Network) {
		if link.name == name {
			networks = append(networks, decode.Parsed(link.Addresses)...)
		}
	}
	if card, _ := t.Network.Ethernets.Get(name); card.DHCP4.V {
		return append(networks, netip.Prefix{})
	}
	if name == t.Network.Interface.V {
		return append(networks, networkOf(t))
	}
	return networks
}

// Rule: A route's next hop is in a network of its interface, or the route is on-link. Linux refuses any other
// ("Nexthop has invalid gateway"). Networks from DHCP are not known to the rule.
func ruleRouteReachable(v *validator) {
	for _, t := range v.targets {
		if t.Node == nil || v.failed[t.Node.Address.Path] || v.failed[t.Network.Gateway.Path] || v.failed[t.Network.mask().Path] {
			continue
		}
		for _, link := range allLinks(t.Network) {
			for _, route := range link.Routes.Items {
				via := route.Via.V.Parsed
				mayHave := func(network netip.Prefix) bool { return !network.IsValid() || network.Contains(via) }
				if via.IsValid() && !route.OnLink.V && !slices.ContainsFunc(t.networksOn(link.name), mayHave) {
					v.errorf(route.Via.At,
						"use a router in a network of this interface, or add an address in the router's network to addresses",
						"%s has no address in the network of %s on this interface", t.Name.V, via)
				}
			}
		}
	}
}
