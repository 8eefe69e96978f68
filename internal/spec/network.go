package spec

import (
	"cmp"
	"net"
	"net/netip"
	"regexp"
	"strconv"
)

// Card returns the name of the interface with the node's address. A card that is found by its mac alone gets the name lan0.
func (n Network) Card() string { return cmp.Or(n.Interface.V, "lan0") }

// InterfaceNames returns the names of a node's interfaces, without the NICs that a bond joins.
func (t Target) InterfaceNames() []string {
	names := []string{t.Network.Card()}
	for _, l := range allLinks(t.Network)[1:] {
		if l.name != names[0] && !t.bondOf(l.name).Known() {
			names = append(names, l.name)
		}
	}
	return names
}

// FurtherAddresses returns a machine's IP addresses besides the node's. For one from DHCP it returns the NIC's name.
func (t Target) FurtherAddresses() (places []string) {
	for _, l := range allLinks(t.Network) {
		for _, address := range l.Addresses.Items {
			places = append(places, address.V.Parsed.Addr().String())
		}
	}
	for _, nic := range t.Network.Ethernets.Entries {
		if nic.Value.DHCP4.V && nic.Key != t.Network.Card() {
			places = append(places, nic.Key)
		}
	}
	return places
}

// Bits returns the prefix length of the node's network, from netmask or prefixLength. ok is false if neither is set,
// or if the value is wrong.
func (n Network) Bits() (length int, ok bool) {
	if n.PrefixLength.Set {
		return n.PrefixLength.V, n.PrefixLength.V >= 1 && n.PrefixLength.V <= 32
	}
	return maskBits(n.Netmask.V.Parsed)
}

// maskBits returns the number of ones in a mask. ok is false if there are none, or if a one follows a zero.
func maskBits(mask netip.Addr) (length int, ok bool) {
	length, _ = net.IPMask(mask.AsSlice()).Size()
	return length, length > 0
}

// Static reports whether the block sets an address: it then has a mask or a gateway. Without both the interface uses
// DHCP, with the other settings of the block.
func (n Network) Static() bool {
	return n.Netmask.Known() || n.PrefixLength.Known() || n.Gateway.Known()
}

// StaticAddress returns the node's address with the prefix length of its network. ok is false for DHCP, for a pool,
// and if the address or the mask is missing or wrong.
func (t Target) StaticAddress() (prefix netip.Prefix, ok bool) {
	if t.Node == nil {
		return netip.Prefix{}, false
	}
	length, masked := t.Network.Bits()
	if !masked || !t.Node.Address.V.Parsed.IsValid() {
		return netip.Prefix{}, false
	}
	return netip.PrefixFrom(t.Node.Address.V.Parsed, length), true
}

// DualStack reports whether pods and services have addresses of IPv4 and of IPv6.
func (c *Cluster) DualStack() bool { return c.Spec.Kubernetes.Networking.PodSubnet.V.IPv6.IsValid() }

// ipv6Prefix is the prefix length of the nodes' IPv6 network, and of a node's part of podSubnet unless a flag sets another.
const ipv6Prefix = 64

// IPv6Address returns the node's IPv6 address with the prefix length of its network. It is not valid if the spec has none.
func (t Target) IPv6Address() netip.Prefix {
	if t.Node == nil {
		return netip.Prefix{}
	}
	return netip.PrefixFrom(t.Node.Address.V.IPv6, ipv6Prefix)
}

// nodeMaskFlag6 is the flag of kube-controller-manager for the size of each node's part of podSubnet's IPv6 network.
const nodeMaskFlag6 = "node-cidr-mask-size-ipv6"

// IPv6NodeMask returns the prefix length of that part, or 0 if the flag is no number.
func (c *Cluster) IPv6NodeMask() int {
	flag, set := c.Spec.Kubernetes.ControllerManager.ExtraArgs.Get(nodeMaskFlag6)
	if !set {
		return ipv6Prefix
	}
	length, _ := strconv.Atoi(flag.V)
	return length
}

// HasCloudProvider reports whether a cloud's controller tells the cluster the machine's addresses.
func (t Target) HasCloudProvider() bool {
	provider, _ := t.Kubernetes.Kubelet.ExtraArgs.Get("cloud-provider")
	return provider.V == "external"
}

// isEdge reports whether an address is the first or the last one of a network, which no machine has. A /31 or /32 has no such ones.
func isEdge(network netip.Prefix, a netip.Addr) bool {
	return network.Bits() <= 30 && network.Contains(a) && !(network.Contains(a.Prev()) && network.Contains(a.Next()))
}

var ipv4Numbers = regexp.MustCompile(`^([0-9]+|0[xX][0-9a-fA-F]*)(\.([0-9]+|0[xX][0-9a-fA-F]*)){0,3}$`)

// ipv4Like reports whether a name consists of one to four numbers. inet_aton(3), and with it curl and most other
// programs, reads such a name as an address and never looks it up: 0123 is 0.0.0.83, and 0x1f is 0.0.0.31.
func ipv4Like(name string) bool { return ipv4Numbers.MatchString(name) }
