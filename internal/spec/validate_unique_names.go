package spec

import "net/netip"

// The rules in this file check that names, IP addresses and MAC addresses are unique among the machines.
var uniquenessRules = []func(*validator){ruleUniqueMachineNames, ruleUniqueMACAddresses, ruleUniqueIPAddresses}

// uniquenessTracker maps each value to the spec path that first used it.
type uniquenessTracker map[string]string

// claim records a value, and reports a problem if the value is already in use. The same path can claim a value twice
// if several nodes inherit it.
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

// Rule: Node names, node aliases, pool names and the built-in host name of the control plane endpoint must all differ.
func ruleUniqueMachineNames(v *validator) {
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

// Rule: MAC addresses must be unique across all NICs of all nodes.
func ruleUniqueMACAddresses(v *validator) {
	addresses := uniquenessTracker{}
	for _, n := range v.Spec.Nodes.Items {
		if n.MAC.Set {
			addresses.claim(v.errorf, n.MAC.At, "MAC address", n.MAC.V)
		}
	}
	for _, t := range v.targets {
		for _, nic := range t.Network.Ethernets.Entries {
			// The node's primary NIC may be a bond member. In that case mac and match select the same NIC.
			own := nic.Value.Match.MACAddress
			if t.Node != nil && own.Set && (own.V != t.Node.MAC.V || !t.bondOf(nic.Key).Known()) {
				addresses.claim(v.errorf, own.At, "MAC address", own.V)
			}
		}
	}
}

// defaultNATGuestIP is the IP address that VirtualBox, Vagrant and QEMU give every VM in its separate NAT network.
var defaultNATGuestIP = netip.AddrFrom4([4]byte{10, 0, 2, 15})

// Rule: IP addresses must be unique across all nodes. A duplicate additional address outside the node's primary
// network is only a warning, because the machines may be on separate networks.
func ruleUniqueIPAddresses(v *validator) {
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
