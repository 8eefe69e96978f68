package plan

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/node"
)

// This file works around network settings that cloud-init drops. The workarounds for systemd-networkd are in
// planNetworkd.

// planNICNames ensures that NICs matched by MAC address get their names at every boot. cloud-init renames them only
// until the machine has joined, because Muster then disables cloud-init. cloud-init's netplan and sysconfig renderers
// also pass the names to udev, but its networkd and NetworkManager renderers do not.
func (m *machine) planNICNames(ethernets []node.Ethernet) {
	if m.profile.Format.V != "cloud-init" {
		return
	}
	for i, e := range ethernets {
		switch renderer := m.profile.NetworkRenderer.V; {
		case e.MAC == "":
		case renderer == "networkd", renderer == "network-manager":
			m.addFile(udevLinkFile(e))
		case renderer == "netplan" && m.profile.NetworkInInitramfs.V:
			ethernets[i].NamedLater = true
			m.nicNames = append(m.nicNames, e.Name+" "+e.MAC)
		}
	}
	m.conf.setList("NIC_NAMES", m.nicNames)
}

// udevLinkFile returns a .link file with which udev names a NIC by its MAC address.
func udevLinkFile(e node.Ethernet) node.File {
	return node.File{Path: "/etc/systemd/network/30-muster-" + e.Name + ".link", Mode: 0o644, At: e.At,
		Contents: []byte("[Match]\nPermanentMACAddress=" + e.MAC + "\nKind=!*\n\n[Link]\nName=" + e.Name + "\n")}
}

// WithDHCPByMAC returns the configuration for a node without a network block, with DHCP enabled on the NIC that has
// the node's MAC address. Without a network-config, cloud-init picks the first NIC by name, which may be unplugged.
//
// The NIC keeps its name, which the spec may refer to, if netplan or a recent cloud-init can match it by MAC address
// (handle_ethernets in cloudinit/net/network_state.py). Older renderers need a name.
func (m Machine) WithDHCPByMAC() node.Config {
	mac := m.Target.Node.MAC
	nic := node.Ethernet{Link: node.Link{Name: m.Target.Network.Card(), DHCP4: true, At: mac.At}, MAC: strings.ToLower(mac.V)}
	cfg := m.Config
	renderer := m.Profile.NetworkRenderer.V
	switch {
	case cfg.Netplan, m.Profile.DeprecatesGateway.V && renderer != "networkd":
		nic.NamedLater = true
	case renderer == "networkd", renderer == "network-manager":
		cfg.Files = append(slices.Clone(cfg.Files), udevLinkFile(nic))
	}
	cfg.Network = &node.Network{Ethernets: []node.Ethernet{nic}}
	return cfg
}

// planNetworkManager plans the settings that the step network-manager applies with nmcli, because cloud-init cannot:
//
//   - Both renderers drop use-dns, and NetworkManager gets no accept-ra from either.
//   - cloud-init's network-manager renderer drops the DHCP route metric before 26.2. It drops two bond options, even
//     in 26.2.
//   - No notation for an IPv6 gateway works with all releases of the sysconfig renderer. gateway6 is deprecated since
//     22.4. Releases 22.2 to 22.4 turn a route to ::/0 into a route to ::/64, and 21.1 fails without writing any file.
func (m *machine) planNetworkManager(network *node.Network) {
	if m.profile.Format.V != "cloud-init" {
		return
	}
	set := func(l node.Link, property string, value any) {
		m.networkSettings = append(m.networkSettings, fmt.Sprint(l.Name, " ", property, " ", value))
	}
	for _, l := range network.Links() {
		if l.DHCPWithoutDNS && m.profile.NetworkManager() {
			set(*l, "ipv4.ignore-auto-dns", "yes")
			l.DHCPWithoutDNS = false
		}
		if l.WithoutRA && m.profile.NetworkManager() {
			set(*l, "ipv6.method", l.IPv6MethodWithoutRA())
		}
		if m.profile.NetworkManager() && !m.profile.OldKernel() {
			for i := range l.Routes { // cloud-init drops the flag, and NetworkManager adds a link route to such a gateway itself
				l.Routes[i].OnLink = false
			}
		}
	}
	switch m.profile.NetworkRenderer.V {
	case "network-manager":
		for _, e := range network.Ethernets {
			if e.DHCPMetric != 0 {
				set(e.Link, "ipv4.route-metric", e.DHCPMetric)
			}
		}
		for _, b := range network.Bonds {
			if options := bondOptionsForNmcli(b); options != "" {
				set(b.Link, "+bond.options", options)
			}
		}
	case "sysconfig":
		for _, l := range network.Links() {
			if l.Gateway6.IsValid() && m.config.GatewayAsRoute {
				set(*l, "ipv6.gateway", l.Gateway6)
				l.Gateway6 = netip.Addr{}
			}
		}
	}
	m.conf.setList("NETWORK_SETTINGS", m.networkSettings)
}

// bondOptionsForNmcli returns the bond options that cloud-init drops, in nmcli's syntax. nmcli rejects lacp_rate for
// modes without LACP.
func bondOptionsForNmcli(b node.Bond) string {
	var options []string
	if b.LACPRate != "" && b.Mode == "802.3ad" {
		options = append(options, "lacp_rate="+b.LACPRate)
	}
	if b.TransmitHash != "" {
		options = append(options, "xmit_hash_policy="+b.TransmitHash)
	}
	return strings.Join(options, ",")
}

// vlanIDPattern extracts the VLAN ID from an interface name, as the ifcfg parser does: make_vlan_setting in
// nms-ifcfg-rh-reader.c of NetworkManager 1.52.
var vlanIDPattern = regexp.MustCompile(`^(?:vlan|[^.]*\.)([0-9]+)$`)

// checkVLANNames rejects a VLAN whose name does not contain its ID. On yum-based OSes, the sysconfig renderer writes
// no VLAN_ID, so the ID is derived from the name.
func (m *machine) checkVLANNames(vlans []node.VLAN) {
	if m.profile.NetworkRenderer.V != "sysconfig" || m.profile.Packages.Manager.V != "yum" {
		return
	}
	for _, v := range vlans {
		id, has := 0, "has none"
		if found := vlanIDPattern.FindStringSubmatch(v.Name); found != nil {
			id, _ = strconv.Atoi(found[1]) // cannot overflow: an interface name has at most 15 characters
			has = fmt.Sprint("says ", id)
		}
		if id == v.ID {
			continue
		}
		names := fmt.Sprint("vlan", v.ID)
		if dotted := fmt.Sprint(v.Parent, ".", v.ID); len(dotted) <= 15 {
			names += " or " + dotted
		}
		m.problems.Errorf(v.At, "rename it to "+names, "%s derives the ID of a VLAN from its name, and %s %s", m.profile.Name.V,
			v.Name, has)
	}
}
