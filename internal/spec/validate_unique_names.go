package spec

import "net/netip"

// The rules of this file are about names and addresses that only one machine may have.
var uniqueClusterRules = []func(*validator){ruleNameTwice, ruleMACTwice, ruleAddressTwice}

// uniquenessTracker has for each value the place that has it first.
type uniquenessTracker map[string]string

// claim reports a value that another place has already. Several nodes may inherit the same place.
func (o uniquenessTracker) claim(report func(at At, instead, format string, args ...any), at At, what, value string) {
	switch first, taken := o[value]; {
	case !taken:
		o[value] = at.Path
	case first == at.Path:
		report(at, "set it only for the node that has it", "several nodes would have the %s %s", what, value)
	default:
		report(at, "choose another "+what, "%s has the %s %s already", first, what, value)
	}
}

// Rule: Names and aliases of nodes, names of pools, and the endpoint's own name are all different.
func ruleNameTwice(v *validator) {
	names := uniquenessTracker{}
	if v.ownEndpoint() {
		names[OwnEndpointHost(v.Spec.Kubernetes.ClusterName.V)] = "the control planes' endpoint"
	}
	for _, t := range v.targets {
		if t.Name.Set {
			names.claim(v.errorf, t.Name.At, "name", t.Name.V)
		}
	}
	for _, n := range v.Spec.Nodes.Items {
		for _, alias := range n.Aliases.Items {
			names.claim(v.errorf, alias.At, "name", alias.V)
		}
	}
}

// Rule: No two interfaces have the same MAC address, on one node or on two.
func ruleMACTwice(v *validator) {
	addresses := uniquenessTracker{}
	for _, n := range v.Spec.Nodes.Items {
		if n.MAC.Set {
			addresses.claim(v.errorf, n.MAC.At, "MAC address", n.MAC.V)
		}
	}
	for _, t := range v.targets {
		for _, nic := range t.Network.Ethernets.Entries {
			// The node's own card may belong to a bond. Then mac and match find the same card.
			own := nic.Value.Match.MACAddress
			if t.Node != nil && own.Set && (own.V != t.Node.MAC.V || !t.bondOf(nic.Key).Known()) {
				addresses.claim(v.errorf, own.At, "MAC address", own.V)
			}
		}
	}
}

// defaultNATGuestIP is the address that every virtual machine of VirtualBox, Vagrant and QEMU has in a network of its own.
var defaultNATGuestIP = netip.AddrFrom4([4]byte{10, 0, 2, 15})

// Rule: No two machines have the same address. Further addresses count too, but they may be in networks that the machines do not
// share (a warning).
func ruleAddressTwice(v *validator) {
	addresses := uniquenessTracker{}
	for _, n := range v.Spec.Nodes.Items {
		if address := n.Address.V.Parsed; address.IsValid() {
			addresses.claim(v.errorf, n.Address.At, "address", address.String())
		}
		if address := n.Address.V.IPv6; address.IsValid() {
			addresses.claim(v.errorf, n.Address.At, "address", address.String())
		}
	}
	for _, t := range v.targets {
		if t.Node == nil {
			continue
		}
		for _, further := range furtherAddresses(t.Network) {
			prefix, report := further.V.Parsed, v.warnf
			if networkOf(t).Contains(prefix.Addr()) {
				report = v.errorf
			}
			if prefix.IsValid() && prefix.Addr() != defaultNATGuestIP {
				addresses.claim(report, further.At, "address", prefix.Addr().String())
			}
		}
	}
}
