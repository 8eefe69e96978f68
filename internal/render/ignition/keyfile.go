package ignition

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"muster/internal/node"
)

// The path of a NetworkManager keyfile is keyfilePrefix, the interface name, and keyfileSuffix.
const (
	keyfilePrefix = "/etc/NetworkManager/system-connections/muster-"
	keyfileSuffix = ".nmconnection"
)

// networkManagerKeyfiles returns the NetworkManager keyfiles that configure the network; see nm-settings-keyfile(5).
// NetworkManager ignores keyfiles that non-root users can read. As with systemd-networkd, udev names a NIC that is
// selected by MAC address.
func networkManagerKeyfiles(n node.Network) []node.File {
	var all []node.File
	add := func(l node.Link, f unitFile) {
		all = append(all, node.File{Path: keyfilePrefix + l.Name + keyfileSuffix, Mode: 0o600, Contents: f.bytes(), At: l.At})
	}
	for _, b := range n.Bonds {
		bond := section{name: "bond"}
		bond.set("mode", b.Mode)
		bond.set("miimon", formatNonZero(b.MIIMonitorMillis))
		bond.set("lacp_rate", b.LACPRate)
		bond.set("xmit_hash_policy", b.TransmitHash)
		add(b.Link, append(connectionSections("bond", b.Link), append(unitFile{bond}, ipSections(b.Link)...)...))
	}
	for _, v := range n.VLANs {
		vlan := section{"vlan", []setting{{"id", strconv.Itoa(v.ID)}, {"parent", v.Parent}}}
		add(v.Link, append(connectionSections("vlan", v.Link), append(unitFile{vlan}, ipSections(v.Link)...)...))
	}
	for _, e := range n.Ethernets {
		if e.MAC != "" {
			all = append(all, node.File{Path: ethernetPrefix + e.Name + ".link", Mode: 0o644, Contents: rename(e).bytes(), At: e.At})
		}
		f := connectionSections("ethernet", e.Link)
		bonds := bondsOver(e.Name, n)
		for _, bond := range bonds {
			f[0].set("master", bond)
			f[0].set("slave-type", "bond")
		}
		if len(bonds) == 0 { // A member of a bond has no IP settings.
			f = append(f, ipSections(e.Link)...)
		}
		add(e.Link, f)
	}
	return all
}

// connectionSections returns the sections that start every keyfile. The MTU goes into the ethernet section, even for
// bonds and VLANs.
func connectionSections(kind string, l node.Link) unitFile {
	f := unitFile{{"connection", []setting{{"id", l.Name}, {"type", kind}, {"interface-name", l.Name}}}}
	if l.MTU != 0 {
		f = append(f, section{"ethernet", []setting{{"mtu", strconv.Itoa(l.MTU)}}})
	}
	return f
}

// ipSections returns an interface's ipv4 and ipv6 sections. Without an ipv6 section, NetworkManager uses router
// advertisements, as systemd-networkd does. An interface without IP settings, such as the parent of a VLAN, gets IPv6
// disabled, so that it does not wait for advertisements.
func ipSections(l node.Link) unitFile {
	ipv4, ipv6 := section{name: "ipv4"}, section{name: "ipv6"}
	switch {
	case l.DHCP4:
		ipv4.set("method", "auto")
	case slices.ContainsFunc(l.Addresses, func(a netip.Prefix) bool { return a.Addr().Is4() }):
		ipv4.set("method", "manual")
	default:
		ipv4.set("method", "disabled")
	}
	if !l.AcceptsRA() {
		ipv6.set("method", l.IPv6MethodWithoutRA())
	}
	for _, s := range []*section{&ipv4, &ipv6} {
		ours := func(a netip.Addr) bool { return a.Is4() == (s == &ipv4) }
		count := 0
		for _, a := range l.Addresses {
			if ours(a.Addr()) {
				count++
				s.set(fmt.Sprintf("address%d", count), a.String())
			}
		}
		for _, gateway := range []netip.Addr{l.Gateway, l.Gateway6} {
			if gateway.IsValid() && ours(gateway) {
				s.set("gateway", gateway.String())
			}
		}
		count = 0
		for _, r := range l.Routes {
			if !ours(r.Via) {
				continue
			}
			count++
			route := r.To.String() + "," + r.Via.String()
			if r.Metric != 0 {
				route += "," + strconv.Itoa(r.Metric)
			}
			s.set(fmt.Sprintf("route%d", count), route)
			if r.OnLink {
				s.set(fmt.Sprintf("route%d_options", count), "onlink=true")
			}
		}
		var servers []string
		for _, a := range l.Nameservers {
			if ours(a) {
				servers = append(servers, a.String())
			}
		}
		s.set("dns", formatKeyfileList(servers))
	}
	ipv4.set("dns-search", formatKeyfileList(l.Search))
	ipv4.set("route-metric", formatNonZero(l.DHCPMetric))
	if l.DHCPWithoutDNS {
		ipv4.set("ignore-auto-dns", "true")
	}
	if !l.Optional && ipv4.settings[0].value != "disabled" {
		ipv4.set("may-fail", "false") // The interface counts as up only when it has its IPv4 address.
	}
	if len(ipv6.settings) == 0 {
		if ipv4.settings[0].value != "disabled" {
			return unitFile{ipv4}
		}
		ipv6.set("method", "disabled")
	} else if l.AcceptsRA() { // Use router advertisements in addition to the static IP addresses.
		ipv6.settings = slices.Insert(ipv6.settings, 0, setting{"method", "auto"})
	}
	return unitFile{ipv4, ipv6}
}

// formatNonZero formats n in decimal, or returns "" for 0.
func formatNonZero(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// readKeyfiles is the inverse of networkManagerKeyfiles. It parses only the keys that it knows. To detect any other
// content, it generates the files again and compares them.
func readKeyfiles(files []node.File) (*node.Network, error) {
	r := keyfileReader{macs: map[string]string{}, members: map[string][]string{}}
	n := &node.Network{}
	// Reverse order puts the .link files, which name the NICs, first.
	slices.SortFunc(files, func(a, b node.File) int { return strings.Compare(b.Path, a.Path) })
	for _, f := range files {
		parsed, err := parseUnitFile(string(f.Contents))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Path, err)
		}
		r.add(f.Path, parsed, n)
		if r.err != nil {
			return nil, fmt.Errorf("%s: %w", f.Path, r.err)
		}
	}
	for i := range n.Bonds {
		n.Bonds[i].Interfaces = r.members[n.Bonds[i].Name]
	}
	again := map[string]node.File{}
	for _, f := range networkManagerKeyfiles(*n) {
		again[f.Path] = f
	}
	for _, f := range files {
		if same := again[f.Path]; !bytes.Equal(same.Contents, f.Contents) || same.Mode != f.Mode || len(again) != len(files) {
			return nil, fmt.Errorf("%s is not as it is written", f.Path)
		}
	}
	return n, nil
}

type keyfileReader struct {
	parser
	// macs maps each NIC that udev names to its MAC address. members maps each bond to its NICs.
	macs    map[string]string
	members map[string][]string
}

func (r *keyfileReader) add(path string, f unitFile, n *node.Network) {
	values := map[string]string{}
	for _, s := range f {
		for _, v := range s.settings {
			values[s.name+"."+v.key] = v.value
		}
	}
	number := func(key string) int {
		if values[key] == "" {
			return 0
		}
		return r.number(setting{key, values[key]})
	}
	if nic, isLink := strings.CutPrefix(path, ethernetPrefix); isLink {
		r.macs[strings.TrimSuffix(nic, ".link")] = values["Match.PermanentMACAddress"]
		return
	}
	l := node.Link{Name: strings.TrimSuffix(strings.TrimPrefix(path, keyfilePrefix), keyfileSuffix), MTU: number("ethernet.mtu"),
		DHCP4: values["ipv4.method"] == "auto", DHCPMetric: number("ipv4.route-metric"),
		DHCPWithoutDNS: values["ipv4.ignore-auto-dns"] != "", Search: parseKeyfileList(values["ipv4.dns-search"])}
	l.Optional = (l.DHCP4 || values["ipv4.method"] == "manual") && values["ipv4.may-fail"] == ""
	for _, family := range []string{"ipv4.", "ipv6."} {
		for i := 1; values[fmt.Sprint(family, "address", i)] != ""; i++ {
			l.Addresses = append(l.Addresses, r.prefix(setting{"address", values[fmt.Sprint(family, "address", i)]}))
		}
		if gateway := values[family+"gateway"]; gateway != "" {
			setGateway(&l, r.addr(setting{"gateway", gateway}))
		}
		for _, server := range parseKeyfileList(values[family+"dns"]) {
			l.Nameservers = append(l.Nameservers, r.addr(setting{"dns", server}))
		}
		for i := 1; values[fmt.Sprint(family, "route", i)] != ""; i++ {
			key := fmt.Sprint(family, "route", i)
			parts := append(strings.Split(values[key], ","), "", "")
			route := node.Route{To: r.prefix(setting{key, parts[0]}), Via: r.addr(setting{key, parts[1]})}
			route.OnLink = values[key+"_options"] != ""
			if parts[2] != "" {
				route.Metric = r.number(setting{key, parts[2]})
			}
			l.Routes = append(l.Routes, route)
		}
	}
	l.WithoutRA = values["ipv6.method"] == l.IPv6MethodWithoutRA() && !l.Gateway6.IsValid()
	switch values["connection.type"] {
	case "bond":
		n.Bonds = append(n.Bonds, node.Bond{Link: l, Mode: values["bond.mode"], MIIMonitorMillis: number("bond.miimon"),
			LACPRate: values["bond.lacp_rate"], TransmitHash: values["bond.xmit_hash_policy"]})
	case "vlan":
		n.VLANs = append(n.VLANs, node.VLAN{Link: l, ID: number("vlan.id"), Parent: values["vlan.parent"]})
	default:
		if bond := values["connection.master"]; bond != "" {
			r.members[bond] = append(r.members[bond], l.Name)
		}
		n.Ethernets = append(n.Ethernets, node.Ethernet{Link: l, MAC: r.macs[l.Name]})
	}
}

// formatKeyfileList formats a list in keyfile syntax, with a semicolon after each item.
func formatKeyfileList(items []string) string {
	if len(items) == 0 {
		return ""
	}
	return strings.Join(items, ";") + ";"
}

func parseKeyfileList(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return c == ';' })
}
