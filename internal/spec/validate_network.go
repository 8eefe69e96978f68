package spec

import (
	"cmp"
	"fmt"
	"math/bits"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/problem"
)

var (
	networkScopeRules   = []func(*validator, Scope){ruleBondMembers, ruleLinkName, ruleNameserverAnswers}
	networkClusterRules = []func(*validator){ruleBothFamilies, ruleDualStackVersions, ruleIPv6PodSubnetSize, ruleIPv6AddressTwice,
		ruleNodeMask, rulePodSubnetSize, ruleNetworksApart}
	networkTargetRules = []func(*validator, Target){ruleLinkWhole, ruleInterfaceInBond, ruleCardTwice, ruleCardInBond, ruleLinkDefined,
		ruleNetworkOfCloud, ruleLACPRate}
)

// Rule: With cloud-init, a node on ec2, gce, azure, hetzner or digitalocean has no network block, because these
// platforms set up the network themselves and take only user data. The same holds for openstack, unless the machine
// boots from its seed.iso (a warning).
func ruleNetworkOfCloud(v *validator, t Target) {
	const lost = "%s sets up the network of its machines itself, and this block does not reach %s"
	switch {
	case t.Node == nil || !t.Network.Known() || v.facts.Profiles[t.Profile.V].Format != "cloud-init":
	case Platforms[t.Platform.V].onlyUserData:
		v.errorf(t.Network.At, "leave it out, or write it only for machines that are elsewhere", lost, t.Platform.V, t.Name.V)
	case t.Platform.V == "openstack" && v.Spec.Rendezvous.Delivery.V != "media":
		v.warnf(t.Network.At, "leave it out, unless machines boot from their seed.iso", lost, t.Platform.V, t.Name.V)
	}
}

// Rule: A VLAN has an id and a link, and a bond has interfaces and a mode. Each of them can be written for the
// cluster, the role or the node.
func ruleLinkWhole(v *validator, t Target) {
	if t.Node != nil {
		checkWhole(v, t, func(n Network) Map[VLAN] { return n.VLANs })
		checkWhole(v, t, func(n Network) Map[Bond] { return n.Bonds })
	}
}

// checkWhole reports what a node's VLANs or bonds lack. It reports this at the widest place that has the VLAN or
// bond, so that one mistake gives one problem for all nodes.
func checkWhole[T any](v *validator, t Target, links func(Network) Map[T]) {
	role := v.Spec.Worker
	if t.IsControlPlane() {
		role = v.Spec.ControlPlane
	}
	for _, link := range links(t.Network).Entries {
		first := link.At
		for _, n := range []Network{t.Node.Network, role.Network, v.Spec.Network} {
			for _, entry := range links(n).Entries {
				if entry.Key == link.Key {
					first = entry.At
				}
			}
		}
		for _, lack := range decode.Missing(link.Value) {
			v.errorf(below(first, lack.Key), lack.Instead, "is missing")
		}
	}
}

// Rule: network.interface is not a card that a bond joins, but the bond itself, which has the node's address.
func ruleInterfaceInBond(v *validator, t Target) {
	name := t.Network.Interface
	if t.Node == nil || !name.Set {
		return
	}
	for _, bond := range t.Network.Bonds.Entries {
		joins := func(member Value[string]) bool { return member.V == name.V }
		if !slices.ContainsFunc(bond.Value.Interfaces.Items, joins) {
			continue
		}
		at := name.At
		// If fewer machines have the bond than the interface, the interface is right for the others.
		block := decode.ParentPath(decode.ParentPath(decode.ParentPath(bond.Value.Interfaces.Path)))
		if scopeRank(block) > scopeRank(at.Path) {
			at = At{Path: block + ".interface"}
		}
		v.errorf(at, "write interface: "+bond.Key, "%s belongs to the bond %s, which has the node's address", name.V, bond.Key)
	}
}

// Rule: ethernets does not have the card of network.interface, whose settings are in network itself.
func ruleCardTwice(v *validator, t Target) {
	n := t.Network
	own := n.Card()
	for _, card := range n.Ethernets.Entries {
		if card.Key == own && t.Node != nil {
			v.errorf(card.At, "write its settings in network itself, and its hardware address as the node's mac",
				"%s is the card of network.interface", own)
		}
	}
}

// Rule: A card of ethernets that a bond joins has no address, DHCP or routes. These belong to the bond.
func ruleCardInBond(v *validator, t Target) {
	for _, bond := range t.Network.Bonds.Entries {
		for _, member := range bond.Value.Interfaces.Items {
			card, is := t.Network.Ethernets.Get(member.V)
			if !is || t.Node == nil {
				continue
			}
			at := cmp.Or(card.Addresses.At, card.Routes.At)
			if card.DHCP4.V {
				at = card.DHCP4.At
			}
			if card.DHCP4.V || len(card.Addresses.Items) > 0 || len(card.Routes.Items) > 0 {
				v.errorf(at, "leave it out; the bond's addresses and routes belong in bonds."+bond.Key, "the bond %s joins %s",
					bond.Key, member.V)
			}
		}
	}
}

// Rule: What network names as an interface is a card, or one of its bonds and vlans. A bond joins only cards, and a VLAN is on a card
// or a bond. A card has a name that Linux gives to cards, unless the node's mac, a .link file or a rule of udev gives it another one (a
// warning).
func ruleLinkDefined(v *validator, t Target) {
	n := t.Network
	if t.Node == nil {
		return
	}
	v.checkDefined(t, n.Interface)
	for _, card := range n.Ethernets.Entries {
		if !card.Value.Match.MACAddress.Set {
			v.checkDefined(t, Value[string]{At: card.At, V: card.Key, Set: true})
		}
	}
	for _, vlan := range n.VLANs.Entries {
		link := vlan.Value.Link
		if _, isVLAN := n.VLANs.Get(link.V); isVLAN {
			v.errorf(link.At, "write the name of a card or of a bond", "muster makes no VLAN on a VLAN, and %s is one", link.V)
		}
		v.checkDefined(t, link)
	}
	for _, bond := range n.Bonds.Entries {
		for _, member := range bond.Value.Interfaces.Items {
			if virtualName.MatchString(member.V) {
				v.errorf(member.At, "write the names of cards, such as ens33", "%s is not a card, and %s joins cards alone", member.V,
					bond.Key)
			} else if _, card := n.Ethernets.Get(member.V); !card && member.Set {
				v.checkCard(t, member)
			}
		}
	}
}

var (
	bondName = regexp.MustCompile(`^(?i:bond)([0-9]+|[_-].*)?$`)
	// virtualName matches names that programs give to interfaces that are not cards: bridges, tunnels, and those of
	// pods.
	virtualName = regexp.MustCompile(`^([a-z]*br[0-9]+|[a-z]*br[-_].*|br|bridge[0-9]*|[a-z]*-br|(team|tun|tap|wg|veth|dummy|vxlan|` +
		`macvlan|ipvlan|docker|podman|cni|flannel|cali|cilium|vlan|vrf|gre|sit|ifb|ppp|tailscale|zt|vnet|vmnet|vboxnet)[0-9._-].*|` +
		`lo|kube-ipvs0|ovs-system)$`)
	// cardName matches names that Linux, systemd and biosdevname give to cards: eth0, ens33, enP2p1s0f0np0, enX0, enu1u1.
	// Sources: systemd.net-naming-scheme(7) and drivers/net of Linux.
	cardName = regexp.MustCompile(`^(en|ib|mc|sl|wl|ww)(P[0-9]+)?(p[0-9]+)?` +
		`([sodvbuiX][0-9]+|c[0-9a-f.]+|x[0-9a-f]{12}|a[a-z0-9]+i[0-9a-f]+)([a-z]+[0-9]+)*$|` +
		`^(eth|wlan|usb|wwan|ib|em|host|venet|hsn|hsi|swp|rename|oob_net|tmfifo_net|p|pf)[0-9]+(_[0-9]+)?$|^(wan|lan[1-9])$|` +
		`^p[0-9]+p[0-9]+(_[0-9]+)?$`)
	shortVLAN = regexp.MustCompile(`^vlan\.?([1-9][0-9]{0,3})$`)
	vlanName  = regexp.MustCompile(`^(.+)\.([1-9][0-9]{0,3})$`)
)

// checkDefined refuses the name of a bond, a VLAN or another interface that is not a card, if the spec does not
// define it. The advice says what to define.
func (v *validator) checkDefined(t Target, name Value[string]) {
	n := t.Network
	_, isBond := n.Bonds.Get(name.V)
	_, isVLAN := n.VLANs.Get(name.V)
	if !name.Set || isBond || isVLAN {
		return
	}
	const bond = "%s: {interfaces: [ens33, ens34], parameters: {mode: active-backup}} in network.bonds, with its own cards"
	const vlan = "write %s: {id: %s, link: %s} in network.vlans"
	switch on, short := vlanName.FindStringSubmatch(name.V), shortVLAN.FindStringSubmatch(name.V); {
	case bondName.MatchString(name.V):
		v.errorf(name.At, "write "+fmt.Sprintf(bond, name.V), "%s has no bond %s", t.Name.V, name.V)
	case on != nil:
		instead := fmt.Sprintf(vlan, name.V, on[2], on[1])
		if _, is := n.Bonds.Get(on[1]); !is && bondName.MatchString(on[1]) {
			instead += ", and " + fmt.Sprintf(bond, on[1])
		}
		v.errorf(name.At, instead, "%s has no VLAN %s", t.Name.V, name.V)
	case t.Node.MAC.Set && name.V == n.Card(): // the card of this address gets the name
	case short != nil:
		v.errorf(name.At, fmt.Sprintf(vlan, name.V, short[1], "ens33")+", with the name of its card", "%s has no VLAN %s", t.Name.V, name.V)
	case virtualName.MatchString(name.V):
		v.errorf(name.At, "write the name of the machine's card, such as enp1s0, or leave it out and write the node's mac; "+
			"muster makes bonds and VLANs, but no bridges", "%s is not a card, and nothing makes it on %s", name.V, t.Name.V)
	default:
		v.checkCard(t, name)
	}
}

// checkCard warns about a name that no card has by itself, if nothing in the spec gives it to a card.
func (v *validator) checkCard(t Target, name Value[string]) {
	n := t.Network
	_, listed := n.Ethernets.Get(name.V)
	given := func(f File) bool { // a .link file or a rule of udev
		return (inTree(f.Path.V, "/etc/systemd/network") || inTree(f.Path.V, "/etc/udev/rules.d")) &&
			strings.Contains(v.contentsOf(f), name.V)
	}
	if cardName.MatchString(name.V) || listed && !strings.HasPrefix(name.Path, n.Ethernets.Path) ||
		slices.ContainsFunc(t.Files.Items, given) {
		return
	}
	instead := asShown
	if near := problem.Nearest(name.V, linkNames(n)); near != "" && near != name.V {
		instead = "did you mean " + near + "?"
	} else if name.Path == n.Interface.Path {
		instead += ", or the node's mac, whose card then gets this name"
	} else {
		instead += ", or " + fmt.Sprintf("ethernets: {%s: {match: {macaddress: ...}}} in network", name.V)
	}
	v.warnf(name.At, instead, "Linux gives no card of %s the name %s, and the spec does not either", t.Name.V, name.V)
}

// linkNames returns the names of the bonds, VLANs and further cards in a network block.
func linkNames(n Network) []string {
	var names []string
	for _, bond := range n.Bonds.Entries {
		names = append(names, bond.Key)
	}
	for _, vlan := range n.VLANs.Entries {
		names = append(names, vlan.Key)
	}
	for _, card := range n.Ethernets.Entries {
		names = append(names, card.Key)
	}
	return names
}

// Rule: A bond has lacp-rate only with mode 802.3ad. With another mode NetworkManager refuses the whole bond (a
// warning).
func ruleLACPRate(v *validator, t Target) {
	for _, bond := range t.Network.Bonds.Entries {
		if p := bond.Value.Parameters; p.LACPRate.V == "fast" && p.Mode.Set && p.Mode.V != "802.3ad" {
			v.warnf(p.LACPRate.At, "leave it out, or write mode: 802.3ad if the switch has LACP", "the mode %s has no LACP, and "+
				"NetworkManager makes no bond with this setting", p.Mode.V)
		}
	}
}

// Rule: No two entries of ethernets, vlans and bonds have the same name.
func ruleLinkName(v *validator, s Scope) {
	seen := map[string]string{}
	claim := func(at At, name, kind string) {
		if seen[name] != "" {
			v.errorf(at, "write another name", "%s has the name %s already", seen[name], name)
		}
		seen[name] = kind
	}
	for _, bond := range s.Network.Bonds.Entries {
		claim(bond.At, bond.Key, "a bond")
	}
	for _, card := range s.Network.Ethernets.Entries {
		claim(card.At, card.Key, "a card")
	}
	for _, vlan := range s.Network.VLANs.Entries {
		claim(vlan.At, vlan.Key, "a VLAN")
	}
}

// allLinks returns the settings of all interfaces in a network block. The first are those of network.interface.
func allLinks(n Network) []LinkSettings {
	all := []LinkSettings{n.LinkSettings}
	for _, vlan := range n.VLANs.Entries {
		all = append(all, vlan.Value.LinkSettings)
	}
	for _, bond := range n.Bonds.Entries {
		all = append(all, bond.Value.LinkSettings)
	}
	for _, card := range n.Ethernets.Entries {
		all = append(all, card.Value.LinkSettings)
	}
	return all
}

// furtherAddresses returns the addresses in a network block, without the node's own.
func furtherAddresses(n Network) (all []Value[Prefix]) {
	for _, link := range allLinks(n) {
		all = append(all, link.Addresses.Items...)
	}
	return all
}

// isDefault reports whether the route is a default route.
func (r Route) isDefault() bool {
	return isDefaultRoute(r.To.V.String())
}

// routes returns all routes in a network block.
func routes(n Network) (all []Route) {
	for _, link := range allLinks(n) {
		all = append(all, link.Routes.Items...)
	}
	return all
}

// Rule: A bond joins interfaces, and none that another bond has.
func ruleBondMembers(v *validator, s Scope) {
	taken := map[string]string{}
	for _, bond := range s.Network.Bonds.Entries {
		for _, member := range bond.Value.Interfaces.Items {
			if by, twice := taken[member.V]; twice {
				v.errorf(member.At, "keep it in one bond", "%s has the interface %s already", by, member.V)
			}
			taken[member.V] = bond.Key
		}
	}
}

// Rule: A nameserver answers before the cluster runs. The machine itself and the cluster's DNS do not, and machines
// fetch their packages by name (a warning).
func ruleNameserverAnswers(v *validator, s Scope) {
	n := v.Spec.Kubernetes.Networking
	const instead = "write the network's own server, as resolvectl or nmcli shows it on a machine there"
	for _, server := range s.Network.Nameservers.Items {
		switch address, _ := netip.ParseAddr(server.V); {
		case !address.IsValid():
		case address.IsLoopback() || address.IsUnspecified():
			v.warnf(server.At, instead, "with %s a machine asks itself, and no DNS server runs there", address)
		case n.ServiceSubnet.V.Parsed.Contains(address), n.PodSubnet.V.Parsed.Contains(address),
			n.ServiceSubnet.V.IPv6.Contains(address), n.PodSubnet.V.IPv6.Contains(address):
			v.warnf(server.At, instead+", or write other networks under kubernetes.networking",
				"%s is in the cluster's own networks, where only the cluster answers", address)
		}
	}
}

// defaultNodeMask is the prefix length of the part of podSubnet that the controller-manager gives to each node,
// unless a flag sets another. kubeadm expects the same.
const defaultNodeMask = 24

// smallestNodeMask is the smallest part that an advice proposes. It has addresses for a dozen pods.
const smallestNodeMask = 28

// nodeMaskFlags are the flags that set this length. The one for IPv4 is newer.
var nodeMaskFlags = []string{"node-cidr-mask-size", "node-cidr-mask-size-ipv4"}

// nodeMask returns the flag that sets this length, and the length. Without a flag it returns defaultNodeMask.
func (v *validator) nodeMask() (flag Entry[Value[string]], length int) {
	for _, arg := range v.Spec.Kubernetes.ControllerManager.ExtraArgs.Entries {
		if slices.Contains(nodeMaskFlags, arg.Key) {
			length, _ := strconv.Atoi(arg.Value.V)
			return arg, length
		}
	}
	return Entry[Value[string]]{}, defaultNodeMask
}

// Rule: node-cidr-mask-size, the size of each node's part of podSubnet, is a prefix length. It is set with the flag
// that the version reads.
func ruleNodeMask(v *validator) {
	flag, length := v.nodeMask()
	subnet := v.Spec.Kubernetes.Networking.PodSubnet.V.Parsed
	_, whole := v.Spec.Kubernetes.ControllerManager.ExtraArgs.Get(nodeMaskFlags[0])
	_, four := v.Spec.Kubernetes.ControllerManager.ExtraArgs.Get(nodeMaskFlags[1])
	switch right := v.version.NodeMaskFlag(); {
	case !flag.Known():
	case whole && four:
		v.errorf(flag.At, "keep "+right+" alone", "kube-controller-manager does not start with %s together",
			strings.Join(nodeMaskFlags, " and "))
	case whole && v.DualStack():
		v.errorf(flag.At, "write "+nodeMaskFlags[1], "kube-controller-manager does not start with %s when podSubnet has IPv6", flag.Key)
	case length < 1 || length > 32:
		v.errorf(flag.Value.At, `write a number such as "24"`, "%.40q is not a prefix length", flag.Value.V)
	case !v.versionKnown || flag.Key == right:
	case flag.Key == nodeMaskFlags[1]:
		v.errorf(flag.At, "write "+right, "kube-controller-manager of %s accepts %s only with dual-stack", v.version, flag.Key)
	case subnet.Bits() > defaultNodeMask:
		v.errorf(flag.At, "write "+right, "kubeadm of %s ignores %s, and takes no podSubnet smaller than a /%d without "+
			"the other flag", v.version, flag.Key, defaultNodeMask)
	}
}

// cutsPodSubnet reports whether each node gets a part of podSubnet from the controller-manager.
func (v *validator) cutsPodSubnet() bool {
	parts, _ := v.Spec.Kubernetes.ControllerManager.ExtraArgs.Get("allocate-node-cidrs")
	return !switchedOff(parts)
}

// widestSpan is the largest difference between the prefix lengths of podSubnet and of a node's part. Source:
// PodSubnetNodeMaskMaxDiff in kubeadm's constants.
const widestSpan = 16

// mostNodes returns how many nodes the cluster can have, with all machines of its pools.
func (v *validator) mostNodes() int {
	nodes := len(v.Spec.Nodes.Items)
	for _, p := range v.Spec.Pools.Items {
		if !v.failed[p.MaxNodes.Path] {
			nodes += p.MaxNodes.V
		}
	}
	return nodes
}

// block is a network that must not overlap with others.
type block struct {
	At
	name   string
	prefix netip.Prefix
}

// Rule: Pod, service and node networks do not overlap.
func ruleNetworksApart(v *validator) {
	n := v.Spec.Kubernetes.Networking
	blocks := v.nodeNetworks()
	for _, inner := range []struct {
		name string
		Value[Prefix]
	}{{"podSubnet", n.PodSubnet}, {"serviceSubnet", n.ServiceSubnet}} {
		for _, prefix := range []netip.Prefix{inner.V.Parsed, inner.V.IPv6} {
			if !prefix.IsValid() || v.failed[inner.Path] {
				continue
			}
			own := block{At: inner.At, name: inner.name, prefix: prefix}
			if i := slices.IndexFunc(blocks, func(other block) bool { return prefix.Overlaps(other.prefix) }); i >= 0 {
				v.reportOverlap(own, blocks[i])
			}
			blocks = append(blocks, own)
		}
	}
}

// reportOverlap reports two networks that overlap. If one of them is a default, it reports the other one.
func (v *validator) reportOverlap(inner, other block) {
	if !inner.Known() && other.Known() {
		v.errorf(other.At, "write another network here, or set "+inner.Path, "%s %s overlaps with the default %s %s", other.name,
			other.prefix, inner.name, inner.prefix)
		return
	}
	v.errorf(inner.At, "write a private network that nothing else uses", "%s overlaps with %s %s", inner.prefix, other.name, other.prefix)
}

// nodeNetworks returns the networks of the nodes' addresses. For a node with DHCP it returns the address alone.
func (v *validator) nodeNetworks() []block {
	var all []block
	seen := map[netip.Prefix]bool{}
	add := func(at At, name string, prefix netip.Prefix) {
		if !seen[prefix] && !v.failed[at.Path] {
			seen[prefix] = true
			all = append(all, block{At: at, name: name, prefix: prefix})
		}
	}
	for _, t := range v.targets {
		if t.Node == nil {
			continue
		}
		if prefix, ok := t.StaticAddress(); ok {
			add(t.Node.Address.At, "the node network", prefix.Masked())
		} else if address := t.Node.Address.V.Parsed; address.IsValid() {
			add(t.Node.Address.At, "the address of "+t.Name.V, netip.PrefixFrom(address, 32))
		}
		if prefix := t.IPv6Address(); prefix.IsValid() {
			add(t.Node.Address.At, "the node network", prefix.Masked())
		}
		for _, further := range furtherAddresses(t.Network) {
			if prefix := further.V.Parsed; prefix.IsValid() {
				add(further.At, "the node network", prefix.Masked())
			}
		}
	}
	slices.SortStableFunc(all, func(a, b block) int { return cmp.Compare(a.Line, b.Line) })
	return all
}

// Rule: podSubnet has a part for each node and for each machine of the pools. A part is a /24, or as large as node-cidr-mask-size
// says. There are at most 65,536 parts. Kubernetes 1.21 and 1.22 take no podSubnet smaller than a /24, unless the feature gate
// IPv6DualStack is off: they have no flag for smaller parts that both kubeadm and the controller-manager accept.
func rulePodSubnetSize(v *validator) {
	subnet := v.Spec.Kubernetes.Networking.PodSubnet
	prefix, nodes := subnet.V.Parsed, v.mostNodes()
	flag, length := v.nodeMask()
	gate, set := v.Spec.Kubernetes.FeatureGates.Get("IPv6DualStack")
	if !prefix.IsValid() || v.failed[flag.Value.Path] && flag.Known() || !v.cutsPodSubnet() {
		return
	}
	room := 0
	if prefix.Bits() <= length {
		room = 1 << (length - prefix.Bits())
	}
	more := bits.Len(uint(nodes - 1)) // the bits that number the nodes
	smaller := prefix.Bits() + more
	switch {
	case prefix.Bits() > defaultNodeMask && v.versionKnown && v.version.Between(21, 22) && (!set || gate.V):
		v.errorf(subnet.At, fmt.Sprintf("write a network of at least a /%d", defaultNodeMask),
			"kubeadm of %s takes no podSubnet as small as %s", v.version, prefix)
	case length-prefix.Bits() > widestSpan:
		v.errorf(subnet.At, fmt.Sprintf("write a network of at most a /%d", length-widestSpan),
			"%s has more than 65536 parts of a /%d, one for each node", prefix, length)
	case nodes > room:
		at, instead := subnet.At, fmt.Sprintf("write a network of at least a /%d", length-more)
		if flag.Known() && smaller <= smallestNodeMask {
			at, instead = flag.Value.At, fmt.Sprintf("write \"%d\" or more, or a larger network as networking.podSubnet", smaller)
		} else if smaller <= smallestNodeMask {
			instead += fmt.Sprintf(", or controllerManager: {extraArgs: {%s: \"%d\"}}", v.version.NodeMaskFlag(), smaller)
		}
		v.errorf(at, instead, "each node needs a /%d: %s has room for %d, and the cluster may have %d nodes", length, prefix, room, nodes)
	}
}
