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

	"muster/internal/base/problem"
	"muster/internal/decode"
)

var (
	networkScopeRules   = []func(*validator, Scope){ruleBondMembers, ruleLinkName, ruleNameserverAnswers}
	networkClusterRules = []func(*validator){ruleDualStackConsistent, ruleVersionsSupportDualStack, ruleNodeMask, rulePodSubnetSize,
		ruleNetworksApart}
	networkTargetRules = []func(*validator, Target){ruleLinkWhole, ruleInterfaceInBond, ruleCardInBond, ruleLinkDefined,
		ruleNetworkOfCloud, ruleLACPRate, ruleDualStackNodeNICHasIPv6}
)

// Rule: With cloud-init, a node on ec2, gce, azure, hetzner or digitalocean has no network block, because these
// platforms set up the network themselves and take only user data. The same holds for openstack, unless the machine
// boots from its seed.iso (a warning).
func ruleNetworkOfCloud(v *validator, t Target) {
	const lost = "%s sets up the network of its machines itself, and this block does not reach %s"
	switch {
	case t.Node == nil || !t.Network.Known() || v.profile(t).Format.V != "cloud-init":
	case Platforms[t.Platform.V].lacksSeedISO:
		v.errorf(t.Network.At, "remove it, or set it only for machines on other platforms", lost, t.Platform.V, t.Name.V)
	case t.Platform.V == "openstack" && v.Spec.Rendezvous.Delivery.V != "media":
		v.warnf(t.Network.At, "remove it, unless machines boot from their seed.iso", lost, t.Platform.V, t.Name.V)
	}
}

// Rule: A VLAN has an id and a link, and a bond has interfaces and a mode. Each of them can be written for the
// cluster, the role or the node.
func ruleLinkWhole(v *validator, t Target) {
	// A bond's mode has no default, because netplan's, balance-rr, works only with a switch that is configured for it.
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
	name, bond := t.Network.Interface, t.bondOf(t.Network.Interface.V)
	if t.Node == nil || !name.Set || !bond.Known() {
		return
	}
	// If fewer machines have the bond than the interface, the interface is right for the others.
	block := decode.ParentPath(decode.ParentPath(decode.ParentPath(bond.Value.Interfaces.Path)))
	if scopeRank(block) > scopeRank(name.Path) {
		name.At = At{Path: block + ".interface"}
	}
	v.errorf(name.At, "set interface: "+bond.Key, "%s belongs to the bond %s, which has the node's address", name.V, bond.Key)
}

// Rule: ethernets does not have the card of network.interface, whose settings are in network itself. A card that a bond joins has no
// address, DHCP or routes. These belong to the bond.
func ruleCardInBond(v *validator, t Target) {
	for _, entry := range t.Network.Ethernets.Entries {
		switch card := entry.Value; {
		case t.Node == nil:
		case entry.Key == t.Network.Card():
			v.errorf(entry.At, "put its settings directly in network, and its MAC address in the node's mac",
				"%s is the NIC of network.interface", entry.Key)
		case t.bondOf(entry.Key).Known() && (card.DHCP4.V || len(card.Addresses.Items) > 0 || len(card.Routes.Items) > 0):
			v.errorf(entry.At, "move addresses and routes to the bond, and remove dhcp4", "the bond %s joins %s", t.bondOf(entry.Key).Key,
				entry.Key)
		}
	}
}

// bondOf returns the bond that joins a card. It is not known if there is none.
func (t Target) bondOf(card string) Entry[Bond] {
	for _, bond := range t.Network.Bonds.Entries {
		if slices.Contains(decode.Strings(bond.Value.Interfaces), card) {
			return bond
		}
	}
	return Entry[Bond]{}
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
			v.errorf(link.At, "use the name of a NIC or a bond", "Muster does not support a VLAN on a VLAN, and %s is one", link.V)
		}
		v.checkDefined(t, link)
	}
	for _, bond := range n.Bonds.Entries {
		for _, member := range bond.Value.Interfaces.Items {
			if virtualName.MatchString(member.V) {
				v.errorf(member.At, "use the names of NICs, such as ens33", "%s is not a NIC, and %s joins only NICs", member.V,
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
	vlanName = regexp.MustCompile(`^(.+)\.([1-9][0-9]{0,3})$`)
)

// checkDefined refuses the name of a bond, a VLAN or another interface that is not a card, if the spec does not define it.
func (v *validator) checkDefined(t Target, name Value[string]) {
	_, isBond := t.Network.Bonds.Get(name.V)
	_, isVLAN := t.Network.VLANs.Get(name.V)
	switch on := vlanName.FindStringSubmatch(name.V); {
	case !name.Set || isBond || isVLAN:
	case bondName.MatchString(name.V):
		v.errorf(name.At, "add "+name.V+": {interfaces: [ens33, ens34], parameters: {mode: active-backup}} to network.bonds, with its "+
			"own NICs", "%s has no bond %s", t.Name.V, name.V)
	case on != nil:
		v.errorf(name.At, fmt.Sprintf("add %s: {id: %s, link: %s} to network.vlans", name.V, on[2], on[1]), "%s has no VLAN %s",
			t.Name.V, name.V)
	case t.Node.MAC.Set && name.V == t.Network.Card(): // the card of this address gets the name
	case virtualName.MatchString(name.V):
		v.errorf(name.At, "use the name of a NIC, such as enp1s0, or of an entry of network.vlans or network.bonds; Muster does not "+
			"create bridges", "%s is not a NIC, and nothing creates it on %s", name.V, t.Name.V)
	default:
		v.checkCard(t, name)
	}
}

// checkCard warns about a name that no card has by itself, if nothing in the spec gives it to a card.
func (v *validator) checkCard(t Target, name Value[string]) {
	_, listed := t.Network.Ethernets.Get(name.V)
	given := func(f File) bool { // a .link file or a rule of udev
		return (f.Inside("/etc/systemd/network") || f.Inside("/etc/udev/rules.d")) && strings.Contains(v.fileContents(f), name.V)
	}
	if cardName.MatchString(name.V) || (listed && !strings.HasPrefix(name.Path, t.Network.Ethernets.Path)) ||
		slices.ContainsFunc(t.AllFiles(), given) {
		return
	}
	v.warnf(name.At, interfaceNameAdvice+", or give a NIC this name: by the node's mac, or by match under ethernets",
		"Linux gives no NIC of %s the name %s, and the spec does not either", t.Name.V, name.V)
}

// Rule: A bond has lacp-rate only with mode 802.3ad. With another mode NetworkManager refuses the whole bond (a
// warning).
func ruleLACPRate(v *validator, t Target) {
	for _, bond := range t.Network.Bonds.Entries {
		if p := bond.Value.Parameters; p.LACPRate.V == "fast" && p.Mode.Set && p.Mode.V != "802.3ad" {
			v.warnf(p.LACPRate.At, "remove it, or set mode: 802.3ad if the switch has LACP", "the mode %s has no LACP, and NetworkManager "+
				"rejects a bond with this setting", p.Mode.V)
		}
	}
}

// Rule: No two entries of ethernets, vlans and bonds have the same name.
func ruleLinkName(v *validator, s Scope) {
	seen := map[string]string{}
	for _, link := range allLinks(s.Network)[1:] {
		if seen[link.name] != "" {
			v.errorf(link.At, "choose another name", "%s has the name %s already", seen[link.name], link.name)
		}
		seen[link.name] = link.kind
	}
}

// link is an interface in a network block.
type link struct {
	At
	name, kind string
	LinkSettings
}

// allLinks returns all of them. The first has the settings of network.interface, whose name may be that of a later one.
func allLinks(n Network) []link {
	all := []link{{name: n.Interface.V, LinkSettings: n.LinkSettings}}
	for _, bond := range n.Bonds.Entries {
		all = append(all, link{bond.At, bond.Key, "a bond", bond.Value.LinkSettings})
	}
	for _, card := range n.Ethernets.Entries {
		all = append(all, link{card.At, card.Key, "a NIC", card.Value.LinkSettings})
	}
	for _, vlan := range n.VLANs.Entries {
		all = append(all, link{vlan.At, vlan.Key, "a VLAN", vlan.Value.LinkSettings})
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

// Rule: A nameserver is not the machine itself, where no DNS server runs when it fetches its packages (a warning).
func ruleNameserverAnswers(v *validator, s Scope) {
	for _, server := range s.Network.Nameservers.Items {
		if address, _ := netip.ParseAddr(server.V); address.IsLoopback() || address.IsUnspecified() {
			v.warnf(server.At, "use the network's own DNS server, as resolvectl or nmcli shows it on a machine there",
				"with %s a machine asks itself, and no DNS server runs there", address)
		}
	}
}

// defaultNodeMask is the prefix length of the part of podSubnet that the controller-manager gives to each node,
// unless a flag sets another. kubeadm expects the same.
const defaultNodeMask = 24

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
		v.errorf(flag.At, "use "+nodeMaskFlags[1], "kube-controller-manager does not start with %s when podSubnet has IPv6", flag.Key)
	case length < 1 || length > 32:
		v.errorf(flag.Value.At, `use a number such as "24"`, "%.40q is not a prefix length", flag.Value.V)
	case !v.versionKnown || flag.Key == right:
	case flag.Key == nodeMaskFlags[1]:
		v.errorf(flag.At, "use "+right, "kube-controller-manager of %s accepts %s only with dual-stack", v.version, flag.Key)
	case subnet.Bits() > defaultNodeMask:
		v.errorf(flag.At, "use "+right, "kubeadm of %s ignores %s, and accepts no podSubnet smaller than a /%d without the other "+
			"flag", v.version, flag.Key, defaultNodeMask)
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
		v.errorf(other.At, problem.AddNewClusterAlternative("use another network here", "set "+inner.Path),
			"%s %s overlaps with the default %s %s", other.name, other.prefix, inner.name, inner.prefix)
		return
	}
	fix := problem.MarkNewClusterOnly("use a private network that is not in use")
	if other.name != "podSubnet" {
		fix = problem.AddNewClusterAlternative("give the machines other IP addresses", "use a private network that is not in use")
	}
	v.errorf(inner.At, fix, "%s overlaps with %s %s", inner.prefix, other.name, other.prefix)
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

// Rule: Each network of podSubnet has a part for each node and for each machine of the pools. A part is a /24, with IPv6 a /64, or as
// large as node-cidr-mask-size says. There are at most 65,536 parts. Kubernetes 1.21 and 1.22 take no podSubnet smaller than a /24,
// unless the feature gate IPv6DualStack is off: they have no flag for smaller parts that both kubeadm and the controller-manager accept.
func rulePodSubnetSize(v *validator) {
	subnet := v.Spec.Kubernetes.Networking.PodSubnet
	flag, length := v.nodeMask()
	gate, set := v.Spec.Kubernetes.FeatureGates.Get("IPv6DualStack")
	if !subnet.V.Parsed.IsValid() || (v.failed[flag.Value.Path] && flag.Known()) || !v.cutsPodSubnet() {
		return
	}
	if subnet.V.Parsed.Bits() > defaultNodeMask && v.versionKnown && v.version.Between(21, 22) && (!set || gate.V) {
		v.errorf(subnet.At, fmt.Sprintf("use a network of at least a /%d", defaultNodeMask),
			"kubeadm of %s accepts no podSubnet as small as %s", v.version, subnet.V.Parsed)
	}
	v.checkParts(subnet.V.Parsed, length, v.version.NodeMaskFlag())
	switch flag, _ := v.Spec.Kubernetes.ControllerManager.ExtraArgs.Get(nodeMaskFlag6); {
	case !v.DualStack():
	case v.IPv6NodeMask() < 1 || v.IPv6NodeMask() > 128:
		v.errorf(flag.At, `use a number such as "64"`, "%.40q is not a prefix length", flag.V)
	default:
		v.checkParts(subnet.V.IPv6, v.IPv6NodeMask(), nodeMaskFlag6)
	}
}

// checkParts refuses a network of podSubnet that has too few or too many parts of a prefix length. flag sets that length.
func (v *validator) checkParts(network netip.Prefix, length int, flag string) {
	at, nodes := v.Spec.Kubernetes.Networking.PodSubnet.At, v.mostNodes()
	switch span, needed := length-network.Bits(), bits.Len(uint(max(nodes, 1)-1)); { // the bits that number the parts, and the nodes
	case span > widestSpan:
		v.errorf(at, fmt.Sprintf("use a network of at most a /%d", length-widestSpan),
			"%s has more than 65536 parts of a /%d, one for each node", network, length)
	case span < needed:
		larger := fmt.Sprintf("use a network of at least a /%d, or smaller node subnets with %s in controllerManager.extraArgs",
			length-needed, flag)
		v.errorf(at, problem.AddNewClusterAlternative("use fewer nodes or a lower maxNodes", larger),
			"each node needs a /%d: %s is too small, because the cluster may have %d nodes", length, network, nodes)
	}
}
