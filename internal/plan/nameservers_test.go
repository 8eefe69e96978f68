package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/profiles"
)

// nameserverPlaces returns the links that have nameservers or search domains, and the global settings.
func nameserverPlaces(m Machine) (places string) {
	for _, l := range m.Config.Network.Links() {
		if len(l.Nameservers)+len(l.Search) > 0 {
			places += fmt.Sprint(l.Name, " ", l.Nameservers, l.Search)
		}
	}
	for _, f := range m.Config.Files {
		if f.Path == node.ResolvedFile {
			places += strings.Join(strings.Fields(string(f.Contents)), " ")
		}
	}
	return places
}

func TestNameserversFollowTheirRoutes(t *testing.T) {
	const (
		own     = "interface: eth1, prefixLength: 24, nameservers: [10.9.0.53], "
		gateway = "gateway: 10.0.0.254, "
		dhcp    = "ethernets: {eth0: {dhcp4: true}}"
		global  = "[Resolve] DNS=10.9.0.53 Domains=~."
	)
	static := func(more string) string { return "ethernets: {eth0: {addresses: [10.8.0.1/24]" + more + "}}" }
	for _, c := range []struct{ name, network, want string }{
		{"one NIC", own + gateway, "eth1 [10.9.0.53] []"},
		{"one NIC with DHCP", "interface: eth1, nameservers: [10.9.0.53]", "eth1 [10.9.0.53] []"},
		{"a storage NIC", own + gateway + static(""), "eth1 [10.9.0.53] []"},
		{"only DHCP gives a route", own + "search: [lan], " + dhcp, "eth0 [10.9.0.53] [lan]"},
		{"another NIC's route", own + gateway + static(", routes: [{to: 10.9.0.0/16, via: 10.8.0.2}]"), "eth0 [10.9.0.53] []"},
		{"another NIC's default route", own + static(", routes: [{to: default, via: 10.8.0.2}]"), "eth0 [10.9.0.53] []"},
		{"a VLAN's subnet", own + gateway + "vlans: {vlan9: {id: 9, link: eth1, addresses: [10.9.0.1/24]}}", "vlan9 [10.9.0.53] []"},
		{"DHCP may give the nameserver's subnet", own + gateway + "search: [lan], " + dhcp, "[Resolve] DNS=10.9.0.53 Domains=lan ~."},
		{"two NICs with DHCP", own + "ethernets: {eth0: {dhcp4: true}, eth2: {dhcp4: true}}", global},
		{"two default routes", own + gateway + static(", routes: [{to: default, via: 10.8.0.2, metric: 9}]"), global},
		{"no route in the spec", own, global},
		{"the node's NIC has DHCP",
			"interface: eth1, nameservers: [10.9.0.53], ethernets: {eth0: {addresses: [10.9.0.1/24]}}", "eth0 [10.9.0.53] []"},
		{"one behind each NIC", "interface: eth1, prefixLength: 24, nameservers: [10.0.0.53, 10.9.0.53], " + dhcp,
			"[Resolve] DNS=10.0.0.53 10.9.0.53 Domains=~."},
	} {
		for _, profile := range []string{"debian12-containerd", "flatcar-containerd", "fcos-containerd", "el9-containerd"} {
			machines, _ := planned(t, strings.Replace(small, "debian12-containerd", profile, 1)+"      network: {"+c.network+"}\n")
			got := nameserverPlaces(machines[0])
			if profile == "el9-containerd" { // which has no systemd-resolved
				if !strings.HasPrefix(got, "eth1 [") {
					t.Errorf("%s, %s: %s", c.name, profile, got)
				}
			} else if got != c.want {
				t.Errorf("%s, %s: got %s, want %s", c.name, profile, got, c.want)
			}
		}
	}
}

// linksWithoutDHCPNameservers returns the links that ignore nameservers from DHCP, by any renderer's means.
func linksWithoutDHCPNameservers(m Machine) (names []string) {
	for _, l := range m.Config.Network.Links() {
		isNetworkdFile := func(f node.File) bool {
			return f.Path == "/etc/systemd/network/05-muster-"+l.Name+".network" && strings.Contains(string(f.Contents), "\nUseDNS=no\n")
		}
		if l.DHCPWithoutDNS || slices.ContainsFunc(m.Config.Files, isNetworkdFile) ||
			slices.Contains(m.Variables()["NETWORK_SETTINGS"], l.Name+" ipv4.ignore-auto-dns yes") {
			names = append(names, l.Name)
		}
	}
	return names
}

// CoreDNS picks one of the host's nameservers at random, so a NIC must not add those from DHCP to the spec's.
func TestDHCPAddsNoNameserverToTheSpecs(t *testing.T) {
	const dhcp = "ethernets: {eth1: {dhcp4: true}}"
	for network, want := range map[string]string{
		"nameservers: [10.0.2.53]": "eth0",
		"nameservers: [10.9.0.53], ethernets: {eth1: {addresses: [10.9.0.16/24]}}": "eth0",
		"nameservers: [10.0.2.53], " + dhcp:                                        "eth0 eth1",
		"prefixLength: 24, nameservers: [10.0.2.53], " + dhcp:                      "eth1",
		dhcp:                        "eth1",
		"prefixLength: 24, " + dhcp: "",
		"mtu: 1450":                 "",
	} {
		for _, profile := range []string{"debian12", "flatcar", "fcos", "el9", "el10", "al2023"} {
			text := strings.Replace(small, "debian12", profile, 1)
			machines, problems := planned(t, text+"      network: {interface: eth0, "+network+"}\n")
			if got := strings.Join(linksWithoutDHCPNameservers(machines[0]), " "); got != want || len(problems) > 0 {
				t.Errorf("%s, %s: got %q and %v, want %q", profile, network, got, problems, want)
			}
		}
	}
}

// podResolvConf returns the resolv.conf that Muster writes for pods, and checks that the kubelet gets its path.
func podResolvConf(t *testing.T, m Machine) (text string) {
	t.Helper()
	isNamed := false
	for _, f := range m.Config.Files {
		switch f.Path {
		case PodResolvConfFile:
			text = string(f.Contents)
		case InitFile:
			isNamed = strings.Contains(string(f.Contents), PodResolvConfFile)
		}
	}
	if isNamed != (text != "") {
		t.Errorf("the kubelet's flag is set: %t, and the file has %q", isNamed, text)
	}
	return text
}

func TestPodsGetOnlyTheSpecsNameserversWithAnyRenderer(t *testing.T) {
	const (
		dhcp = "network: {interface: eth0, nameservers: [10.0.2.53, 10.0.2.54], search: [a.test, b.test]"
		file = "nameserver 10.0.2.53\nnameserver 10.0.2.54\nsearch a.test b.test\n"
		own  = dhcp + "}\n      kubernetes: {kubelet: "
	)
	for _, c := range []struct{ name, profile, renderer, node, want string }{
		{"CentOS 7", "centos7-docker", "", dhcp + "}", file},
		{"eni", "debian12-containerd", "eni", dhcp + "}", file},
		{"an unknown renderer", "debian12-containerd", "", dhcp + "}", file},
		{"no search domains", "centos7-docker", "", "network: {interface: eth0, nameservers: [10.0.2.53]}", "nameserver 10.0.2.53\n"},
		{"networkd with a VLAN", "al2023-containerd", "", dhcp + ", vlans: {vlan9: {id: 9, link: eth0}}}", file},
		{"netplan, which ignores DHCP's", "debian12-containerd", "netplan", dhcp + "}", ""},
		{"a static IP address", "centos7-docker", "", dhcp + ", prefixLength: 24}", ""},
		{"no nameservers", "centos7-docker", "", "network: {interface: eth0}", ""},
		{"the spec's own setting", "centos7-docker", "", own + "{config: {resolvConf: /etc/pods}}}", ""},
		{"the spec's own flag", "centos7-docker", "", own + "{extraArgs: {resolv-conf: /etc/pods}}}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := strings.Replace(small, "debian12-containerd", c.profile, 1) + "      " + c.node + "\n"
			machines, problems := planned(t, text, func(p *profiles.Profile) { p.NetworkRenderer.V = c.renderer })
			if got := podResolvConf(t, machines[0]); got != c.want || strings.Contains(fmt.Sprint(problems), "nameservers") {
				t.Errorf("got %q and %v, want %q", got, problems, c.want)
			}
		})
	}
}
