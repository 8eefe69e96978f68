package spec

import (
	"cmp"
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// isSubnetOf reports whether network is entirely inside outer.
func isSubnetOf(network, outer netip.Prefix) bool {
	return outer.Contains(network.Addr()) && network.Bits() >= outer.Bits()
}

// Rule: The cluster pools and native routing CIDRs in Cilium's Helm values should match podSubnet. A mismatch is an
// error if pods would get the IP addresses of nodes. It is a warning if pods would get Service IP addresses, or if the
// firewall or native routing relies on podSubnet. Otherwise it is a notice.
func ruleCiliumPoolsMatchPodSubnet(v *validator) {
	subnets := v.Spec.Kubernetes.Networking.PodSubnet.V
	v.checkCiliumPools("IPv4", subnets.Parsed, 24)
	v.checkCiliumPools("IPv6", subnets.IPv6, 120)
}

// checkCiliumPools checks Cilium's pod CIDRs for one IP family. nodeBits is the chart's default prefix length for a
// node's pod CIDR.
func (v *validator) checkCiliumPools(family string, subnet netip.Prefix, nodeBits int) {
	values := v.Spec.CNI.Cilium.Values
	if !values.Set || !subnet.IsValid() {
		return
	}
	routed := values.Below(strings.ToLower(family) + "NativeRoutingCIDR")
	routedNetwork, _ := netip.ParsePrefix(fmt.Sprint(routed.V)) // If the value is not set, Muster uses podSubnet.
	isNative := decode.Inside(values.V, "routingMode") == "native"
	operator := values.Below("ipam", "operator")
	list := operator.Below("clusterPool" + family + "PodCIDRList")
	if decode.Inside(values.V, "ipam", "mode") != "cluster-pool" || list.V == nil {
		if isNative && routedNetwork.IsValid() && !isSubnetOf(subnet, routedNetwork) {
			v.noticef(routed.At, "remove it: Muster sets it to podSubnet",
				"%s does not contain podSubnet, which is %s, so Cilium may masquerade traffic between pods", routedNetwork, subnet)
		}
		return
	}
	if own, err := strconv.Atoi(fmt.Sprint(operator.Below("clusterPool" + family + "MaskSize").V)); err == nil {
		nodeBits = own
	}
	services := v.Spec.Kubernetes.Networking.ServiceSubnet.V
	const forNewCluster = "remove it, because Muster sets it to podSubnet, or change kubernetes.networking.podSubnet"
	fix := func(forRunning string) string {
		return problem.AddNewClusterAlternative("keep existing pools, and "+forRunning, forNewCluster)
	}
	const accept = "accept this message with check.accept"
	const outside = "Cilium's pool %s is not inside podSubnet, which is %s"
	for text := range strings.FieldsSeq(strings.Join(textsOf(list.V), " ")) {
		pool, err := netip.ParsePrefix(text)
		if err != nil || isSubnetOf(pool, subnet) {
			continue
		}
		// Cilium allocates the nodes' pod CIDRs from the start of the pool.
		allocated := netip.PrefixFrom(pool.Masked().Addr(), max(pool.Bits(), nodeBits-bits.Len(uint(len(v.targets)))+1))
		switch {
		case v.findNodeInNetwork(allocated) != "":
			v.programErrorf(list.At, fix("give the node an address outside them"),
				outside+", and pods would get addresses in the network of %s", pool, subnet, v.findNodeInNetwork(allocated))
		case allocated.Overlaps(services.Parsed), allocated.Overlaps(services.IPv6):
			v.warnf(list.At, fix(accept), outside+", and pods would get addresses in serviceSubnet", pool, subnet)
		case slices.ContainsFunc(v.targets, func(t Target) bool { return v.isBlockedByFirewall(t, pool) }):
			v.warnf(list.At, fix("add them to firewallTrusted"), outside+", so the firewall does not trust the pods", pool, subnet)
		case isNative && !isSubnetOf(pool, routedNetwork):
			v.warnf(list.At, fix("set a native routing CIDR that contains them"),
				outside+", so native routing does not cover the pods", pool, subnet)
		case v.findNodeInNetwork(pool) != "":
			v.noticef(list.At, fix(accept), outside+", and contains the address of %s", pool, subnet, v.findNodeInNetwork(pool))
		default:
			v.noticef(list.At, fix(accept), outside, pool, subnet)
		}
	}
}

// findNodeInNetwork returns the name of a node whose IP address is in network, or "".
func (v *validator) findNodeInNetwork(network netip.Prefix) string {
	for _, n := range v.Spec.Nodes.Items {
		if network.Contains(n.Address.V.Parsed) || network.Contains(n.Address.V.IPv6) {
			return n.Name.V
		}
	}
	return ""
}

// isBlockedByFirewall reports whether the machine uses Muster's firewall, and network is not covered by
// firewallTrusted.
func (v *validator) isBlockedByFirewall(t Target, network netip.Prefix) bool {
	for _, text := range decode.Strings(t.System.FirewallTrusted) {
		if trusted, err := netip.ParsePrefix(text); err == nil && isSubnetOf(network, trusted) {
			return false
		}
	}
	return cmp.Or(t.System.Firewall.V, v.profile(t).Defaults.Firewall.V) == "ports"
}
