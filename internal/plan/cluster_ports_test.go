package plan

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

func TestWhoFiltersTheClusterPorts(t *testing.T) {
	for _, c := range []struct {
		profile, system string
		filters         bool
	}{
		{"debian12-containerd", "{}", true},
		{"el9-containerd", "{}", true},
		{"al2023-containerd", "{}", true},
		{"flatcar-containerd", "{}", true},
		{"debian12-containerd", "{firewallTrusted: [203.0.113.0/24]}", true},
		{"debian12-containerd", "{firewall: ports}", true},
		{"el9-containerd", "{firewall: ports}", true},
		{"debian12-containerd", "{firewall: ports, firewallTrusted: [10.0.0.0/24]}", false},
		{"debian12-containerd", "{firewall: disabled}", false},
		{"al2023-containerd", "{firewall: keep}", false},
	} {
		machines, problems := planned(t, strings.Replace(small, "debian12-containerd", c.profile, 1)+"  system: "+c.system+"\n")
		for _, m := range machines {
			isReported := strings.Contains(fmt.Sprint(problems), "firewall")
			if m.Firewall.FiltersClusterPorts != c.filters || isReported != strings.Contains(c.system, "keep") {
				t.Errorf("%s with %s: %v\n%s", c.profile, c.system, problems, fileOf(m, NftablesFile))
			}
			installs := slices.Contains(m.Variables().List("PACKAGES_BASE"), "nftables")
			if c.filters && installs != m.Profile.Packages.Manager.Set {
				t.Errorf("%s with %s installs nftables: %t", c.profile, c.system, installs)
			}
		}
	}
}

func TestClusterPortsFollowTheSpec(t *testing.T) {
	const etcd = "2379/tcp 2380/tcp 7444/tcp"
	for more, want := range map[string]string{
		"cni: {flannel: {}}":                   "10250/tcp " + etcd + " 8472/udp",
		"cni: {flannel: {backend: wireguard}}": "10250/tcp " + etcd + " 51820/udp 51821/udp",
		"cni: {cilium: {}}":                    "10250/tcp " + etcd + " 8472/udp 4240/tcp 4244/tcp",
		"cni: {calico: {}}":                    "10250/tcp " + etcd + " 4789/udp 5473/tcp",
		"cni: {none: {}}":                      "10250/tcp " + etcd,
		"rendezvous: {raftPort: 7555}":         "10250/tcp 2379/tcp 2380/tcp 7555/tcp 8472/udp",

		"system: {firewall: ports, firewallPorts: [2000-2379/tcp, 8472/udp, 10250/udp]}": "10250/tcp 2380/tcp 7444/tcp",
		"kubernetes: {kubelet: {config: {readOnlyPort: 10255}}}":                         "10250/tcp 10255/tcp " + etcd + " 8472/udp",
	} {
		machines, _ := planned(t, small+"  "+more+"\n")
		if got := strings.Join(machines[0].PortFilter.Ports, " "); got != want {
			t.Errorf("%s: got %s, want %s", more, got, want)
		}
	}
}

func TestPortFilterAccepts(t *testing.T) {
	machines, _ := planned(t, strings.Replace(small, "10.0.0.1", "203.0.113.10", 1)+`  system: {firewallTrusted: [198.51.100.0/25]}
  kubernetes: {virtualIP: 203.0.113.100, networking: {podSubnet: 198.18.0.0/16}}
`)
	for source, want := range map[string]bool{
		"203.0.113.10": true, "203.0.113.100": true, "198.18.3.4": true, "198.51.100.5": true, "172.31.0.1": true, "fd00::1": true,
		"203.0.113.11": false, "198.51.100.200": false, "172.32.0.1": false, "2001:db8::1": false,
	} {
		if machines[0].PortFilter.Accepts(netip.MustParseAddr(source)) != want {
			t.Errorf("%s is accepted: %t", source, !want)
		}
	}
}

func TestPoolNextToPublicAddresses(t *testing.T) {
	const pool = "  pools: [{name: burst, role: worker, maxNodes: 3}]\n"
	public := strings.Replace(small, "10.0.0.1", "203.0.113.10", 1)
	for text, refused := range map[string]bool{
		public + pool: true,
		public + pool + "  system: {firewall: ports}\n":                   true,
		public + pool + "  system: {firewallTrusted: [203.0.113.0/24]}\n": false,
		public + pool + "  system: {firewall: disabled}\n":                false,
		small + pool: false,
	} {
		_, problems := planned(t, text)
		if strings.Contains(fmt.Sprint(problems), ": spec.system.firewallTrusted") != refused {
			t.Errorf("%s\n%v", text, problems)
		}
	}
}
