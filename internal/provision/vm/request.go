package vm

import (
	"cmp"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"net"
	"net/netip"
	"path"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
	"muster/internal/plan"
	"muster/internal/render"
	"muster/internal/spec"
)

// Request describes the virtual machines that a rendered spec asks for.
type Request struct {
	cluster *spec.Cluster
	nodes   []requestedNode
	// subnet and gateway are zero if the spec uses DHCP.
	subnet  netip.Prefix
	gateway netip.Addr
}

// requestedNode is the virtual machine for one node of the spec. Its UUID, Image, Memory and CPUs are not set yet. Its
// Address is set only if the spec has one.
type requestedNode struct {
	Machine
	plan       plan.Machine
	bootConfig []byte
	// diskSizes maps the serial of each disk that a selector asks for to the disk's size.
	diskSizes map[string]int64
	// alternateBootConfig returns the boot config in its other encoding: packed if it is plain, and vice versa.
	alternateBootConfig func() (outdir.File, error)
}

// matchesConfigDigest reports whether a digest matches the node's boot config, packed or plain.
func (n *requestedNode) matchesConfigDigest(digest string) bool {
	if digest == n.Digest {
		return true
	}
	other, err := n.alternateBootConfig() // if this encoding cannot be rendered, no machine uses it
	return err == nil && digest == bootConfigDigest(other.Bytes())
}

func bootConfigDigest(bootConfig []byte) string {
	digest := sha512.Sum512(bootConfig)
	return hex.EncodeToString(digest[:])
}

// NewRequest converts the nodes of a rendered spec to virtual machines. Settings that cannot work in a local VM are
// added to problems.
func NewRequest(r *generate.Result, problems *problem.List) *Request {
	w := &Request{cluster: r.Cluster}
	if dry := r.Cluster.Spec.Kubernetes.DryRun; dry.V {
		problems.Errorf(dry.At, "remove it", "with dryRun the machines of gen up would never be Ready")
	}
	WarnAboutUserCode(r.Cluster, problems)
	for _, m := range r.Machines {
		t := m.Target
		if t.Node == nil {
			problems.Noticef(t.Name.At, "gen up starts no machine of the pool %s", t.Name.V)
			continue
		}
		derived := sha256.Sum256([]byte(r.Cluster.Metadata.Name.V + "/" + t.Name.V))
		n := requestedNode{plan: m, Machine: Machine{Name: t.Name.V, Role: t.Role.V, Profile: t.Profile.V, Address: t.Node.Address.V.Parsed,
			Architecture: cmp.Or(t.Architecture.V, "amd64"), Ignition: m.Profile.Format.V == render.Ignition,
			MAC: cmp.Or(t.Node.MAC.V, net.HardwareAddr(append([]byte{0x52, 0x54}, derived[:4]...)).String())}}
		name := layout.SeedISO
		if n.Ignition {
			name = render.IgnitionConfig
		}
		for _, f := range r.Tree {
			if f.Path == path.Join(m.Folder(), name) {
				n.bootConfig = f.Bytes()
			}
		}
		n.Digest = bootConfigDigest(n.bootConfig)
		n.alternateBootConfig = func() (outdir.File, error) { return r.EncodeWithOppositePacking(m) }
		if i := slices.IndexFunc(t.Users.Items, func(u spec.User) bool { return len(u.SSHAuthorizedKeys.Items) > 0 }); i >= 0 {
			n.User = t.Users.Items[i].Name.V
		}
		for _, server := range append(decode.Strings(t.Network.Nameservers), decode.Strings(t.System.NTP.Servers)...) {
			if address, err := netip.ParseAddr(server); err == nil && address.Is4() && address.IsGlobalUnicast() {
				n.Servers = append(n.Servers, address)
			}
		}
		if r.Cluster.DualStack() && !(t.Network.Static() && t.IPv6Address().IsValid()) {
			problems.Errorf(t.Name.At, "use a static network, and add each node's IPv6 address after its IPv4 address",
				"under gen up no router gives %s an IPv6 address", t.Name.V)
		}
		n.configureNIC(problems)
		n.configureDisks(problems)
		n.recordRealStorage(r.Cluster, problems)
		n.Restored = r.Input.Restore != nil && t.IsControlPlane()
		n.Emulated = r.Input.Emulated
		w.configureSubnet(t, problems)
		w.nodes = append(w.nodes, n)
	}
	for _, n := range w.nodes {
		if n.Address.IsValid() && w.subnet.IsValid() && !w.subnet.Contains(n.Address) {
			problems.Errorf(n.plan.Target.Node.Address.At, "put all nodes into one subnet",
				"gen up creates one subnet, %s, and %s is not in it", w.subnet, n.Address)
		}
	}
	return w
}

func (n *requestedNode) configureNIC(problems *problem.List) {
	t := n.plan.Target
	if network := t.Network; len(network.Ethernets.Entries)+len(network.VLANs.Entries)+len(network.Bonds.Entries) > 0 {
		problems.Errorf(network.Ethernets.At.Or(network.VLANs.At).Or(network.Bonds.At), "use a copy of the spec without ethernets, vlans "+
			"and bonds", "gen up gives each machine one plain NIC")
		return
	}
	name := t.Network.Interface
	switch _, _, possible := nicPCIPlacement(name.V, n.Architecture); {
	case t.Node.MAC.Set, name.V == n.plan.Profile.NetworkCard.V: // the NIC's name does not depend on its PCI position
	case possible:
		n.NIC = name.V
	case name.V == "eth0":
		problems.Noticef(name.At, "under gen up the NIC is eth0 only if the image names it so; with a mac at each node it always is")
	default:
		problems.Errorf(name.At, "give each node a mac, by which its NIC gets any name",
			"gen up cannot create a NIC named %s", name.V)
	}
}

// configureSubnet sets the subnet and the gateway from the first nodes that have static ones.
func (w *Request) configureSubnet(t spec.Target, problems *problem.List) {
	own, static := t.StaticAddress()
	if !static {
		return
	}
	w.subnet, w.gateway = cmp.Or(w.subnet, own.Masked()), cmp.Or(w.gateway, t.Network.Gateway.V.Parsed)
	if own.Masked() != w.subnet && w.subnet.Contains(own.Addr()) {
		problems.Errorf(t.Node.Address.At, "give all nodes the same prefixLength", "gen up creates one subnet, %s, and not also %s",
			w.subnet,
			own.Masked())
	}
}

// addresses returns the IP addresses that the spec assigns to nodes and to the VIP.
func (w *Request) addresses() (all []netip.Addr) {
	for _, n := range w.nodes {
		all = append(append(all, n.Address), prefixAddresses(decode.Parsed(n.plan.Target.Network.Addresses))...)
	}
	all = append(all, w.cluster.Spec.Kubernetes.VirtualIP.V.Parsed)
	return slices.DeleteFunc(all, func(a netip.Addr) bool { return !a.IsValid() })
}

func prefixAddresses(prefixes []netip.Prefix) (all []netip.Addr) {
	for _, p := range prefixes {
		all = append(all, p.Addr())
	}
	return all
}
