package spec

import (
	"fmt"
	"strings"

	"muster/internal/base/problem"
)

// The rules in this file check dual-stack clusters. They are registered in validate_network.go and
// validate_address.go.

// Rule: If podSubnet has an IPv6 range, serviceSubnet needs one too. If podSubnet is IPv4-only, IPv6 is not allowed in
// serviceSubnet, node addresses or nameservers, and the flag for the IPv6 node CIDR mask size must not be set.
func ruleDualStackConsistent(v *validator) {
	k := v.Spec.Kubernetes
	pods, services := k.Networking.PodSubnet, k.Networking.ServiceSubnet
	if v.failed[pods.Path] || v.failed[services.Path] || !pods.Set || !services.Set {
		return
	}
	if v.DualStack() {
		if !services.V.IPv6.IsValid() {
			v.errorf(services.At, fmt.Sprintf(`use "%s,fd00:10:96::/112"`, services.V), "podSubnet has IPv6, and this has none")
		}
		return
	}
	var places []At
	if services.V.IPv6.IsValid() {
		places = append(places, services.At)
	}
	for _, t := range v.targets {
		if t.IPv6Address().IsValid() {
			places = append(places, t.Node.Address.At)
		}
		for _, server := range t.Network.Nameservers.Items {
			if strings.Contains(server.V, ":") {
				places = append(places, server.At)
			}
		}
	}
	if flag := k.ControllerManager.ExtraArgs.Place(nodeMaskFlag6); flag.Known() {
		places = append(places, flag)
	}
	if len(places) > 0 { // report only the first position, because all have the same cause
		dualStack := fmt.Sprintf(`set podSubnet: "%s,fd00:10:244::/56" and an IPv6 network in serviceSubnet`, pods.V)
		v.errorf(places[0], problem.AddNewClusterAlternative("remove IPv6", dualStack),
			"this is for IPv6, and kubernetes.networking.podSubnet has none")
	}
}

// Rule: Dual-stack needs Kubernetes 1.23 or later, and an OS newer than CentOS 7. With flannel, it needs v0.27.4 or
// later. It needs Kubernetes 1.29 or later if a node sets address and uses an external cloud provider.
func ruleVersionsSupportDualStack(v *validator) {
	if !v.DualStack() {
		return
	}
	pods, flannel := v.Spec.Kubernetes.Networking.PodSubnet, v.Spec.CNI.Flannel.Version
	if v.versionKnown && v.version.Between(0, 22) {
		v.programErrorf(pods.At, problem.AddNewClusterAlternative("use a newer version", "remove IPv6"),
			"dual-stack needs Kubernetes 1.23, and this is %s",
			v.version)
	}
	// Older versions do not detect the IPv6 address when they are given a node's IPv4 address. Source: LookupExtIface
	// in pkg/ipmatch.
	if v.flannelBefore(27, 4) {
		v.programErrorf(flannel.At, "use "+DefaultFlannelVersion, "podSubnet has IPv6, and flannel finds the IPv6 address of a node "+
			"only from v0.27.4 on")
	}
	for _, t := range v.targets {
		if v.profile(t).OldKernel() {
			v.programErrorf(pods.At, problem.AddNewClusterAlternative("use the profile of a current OS", "remove IPv6"),
				"Muster does not support IPv6 with profile %s", t.Profile.V)
		}
		if t.HasCloudProvider() && t.Node != nil && t.Node.Address.Set && v.versionKnown && v.version.Between(0, 28) {
			v.programErrorf(pods.At, problem.AddNewClusterAlternative("use a newer version", "remove IPv6"),
				"with an external cloud provider the kubelet accepts two addresses only since Kubernetes 1.29, and this is %s", v.version)
		}
	}
}

// Rule: On hetzner and digitalocean, a dual-stack node should use its public IPv4 address, because the private
// networks of these clouds lack IPv6 (a warning). flannel takes both IP addresses from the same NIC. So does a node
// whose IPv6 address is not in the spec.
func ruleDualStackNodeNICHasIPv6(v *validator, t Target) {
	if !v.DualStack() || t.Node == nil || !Platforms[t.Platform.V].privateNICLacksIPv6 || !t.Node.Address.V.Parsed.IsPrivate() {
		return
	}
	const says = "the NIC of the private network has no IPv6 on %s, and %s looks for the IPv6 address of %s there"
	instead := problem.AddNewClusterAlternative("use the public IPv4 address",
		"remove IPv6, or set both addresses for each node and use cni: {cilium: {}}")
	if v.Spec.CNI.Flannel.Version.Set {
		v.warnf(t.Node.Address.At, instead, says, t.Platform.V, "flannel", t.Name.V)
	} else if !t.IPv6Address().IsValid() {
		v.warnf(t.Node.Address.At, "add its IPv6 address after a comma", says, t.Platform.V, "the first boot", t.Name.V)
	}
}

// Rule: A node that has an IPv6 gateway needs a static IPv6 address. The gateway must be link-local, or another
// address in the node's /64.
func ruleIPv6GatewayReachable(v *validator, t Target) {
	if t.Node == nil || !t.Node.Address.Set || v.failed[t.Node.Address.Path] || v.failed[t.Network.Gateway.Path] {
		return
	}
	at := t.Node.Address.At
	own := t.IPv6Address()
	gateway := t.Network.Gateway.V.IPv6
	switch {
	case !gateway.IsValid():
	case !own.IsValid():
		v.errorf(t.Network.Gateway.At, "add the nodes' IPv6 addresses after a comma, or remove this gateway to use router "+
			"advertisements", "%s has the gateway %s and no IPv6 address", t.Name.V, gateway)
	case own.Addr() == gateway:
		v.errorf(at, "correct the node's address or the gateway", "%s is the gateway", gateway)
	case !gateway.IsLinkLocalUnicast() && !own.Contains(gateway):
		v.errorf(t.Network.Gateway.At, "use the router's address in that network, or its link-local one, which begins with fe80",
			"%s is outside the node network %s of %s", gateway, own.Masked(), t.Name.V)
	}
}

// Rule: accept-ra: true contradicts an IPv6 gateway. With accept-ra: false, a dual-stack node needs a static IPv6 address.
func ruleRouterAdvertisementsNeeded(v *validator, t Target) {
	switch n := t.Network; {
	case t.Node == nil || !n.AcceptRA.Set:
	case n.AcceptRA.V && n.Gateway.V.IPv6.IsValid():
		v.errorf(n.AcceptRA.At, "remove it, or remove the IPv6 address from gateway",
			"a machine with an IPv6 gateway ignores router advertisements")
	case !n.AcceptRA.V && v.DualStack() && !(n.Static() && t.IPv6Address().IsValid()):
		v.errorf(n.AcceptRA.At, "remove it, or set prefixLength, and the nodes' IPv6 addresses after a comma",
			"podSubnet has IPv6, and %s gets its IPv6 address only from router advertisements", t.Name.V)
	}
}
