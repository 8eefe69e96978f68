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

// This file makes up for what cloud-init loses when it sets up a network. planNetworkd does the same for
// systemd-networkd.

// planNICNames sees to it that NICs which are found by their MAC address have their names, at every boot. cloud-init
// renames them only until the machine is in the cluster, because it is switched off then. Its files for netplan and
// sysconfig also tell udev the names. Those for networkd and NetworkManager do not.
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

// udevLinkFile tells udev the name of a NIC.
func udevLinkFile(e node.Ethernet) node.File {
	return node.File{Path: "/etc/systemd/network/30-muster-" + e.Name + ".link", Mode: 0o644, At: e.At,
		Contents: []byte("[Match]\nPermanentMACAddress=" + e.MAC + "\nKind=!*\n\n[Link]\nName=" + e.Name + "\n")}
}

// WithDHCPByMAC returns the configuration of a node without a network block, in which the NIC with the node's MAC address
// asks DHCP. Without a network-config cloud-init takes the first NIC by name, which may have no cable.
//
// The NIC keeps its name, which the spec may use, if netplan or a recent cloud-init finds it by its address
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

// planNetworkManager notes the settings that the step network-manager makes with nmcli.
//
//   - cloud-init's renderer network-manager loses the metric of DHCP before 26.2, and two settings of bonds in 26.2
//     too.
//   - No way to write an IPv6 gateway fits all releases of the renderer sysconfig. They deprecate gateway6 from 22.4
//     on. From a route to ::/0, 22.2 to 22.4 make one to ::/64, and 21.1 fails without writing any file.
func (m *machine) planNetworkManager(network *node.Network) {
	if m.profile.Format.V != "cloud-init" {
		return
	}
	set := func(l node.Link, property string, value any) {
		m.networkSettings = append(m.networkSettings, fmt.Sprint(l.Name, " ", property, " ", value))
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

// bondOptionsForNmcli returns the options as nmcli takes them. It refuses lacp_rate for modes without LACP.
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

// vlanIDPattern finds the ID in the name of a VLAN, as the readers of ifcfg files do: make_vlan_setting in
// nms-ifcfg-rh-reader.c of NetworkManager 1.52.
var vlanIDPattern = regexp.MustCompile(`^(?:vlan|[^.]*\.)([0-9]+)$`)

// checkVLANNames refuses a VLAN that would get another ID, or none. For systems with yum the renderer sysconfig writes
// no VLAN_ID.
func (m *machine) checkVLANNames(vlans []node.VLAN) {
	if m.profile.NetworkRenderer.V != "sysconfig" || m.profile.Packages.Manager.V != "yum" {
		return
	}
	for _, v := range vlans {
		id, has := 0, "has none"
		if found := vlanIDPattern.FindStringSubmatch(v.Name); found != nil {
			id, _ = strconv.Atoi(found[1]) // a name has at most 15 characters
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
