package plan

import (
	"strings"
	"testing"
)

const staticNetwork = "  network: {prefixLength: 24, gateway: 10.0.0.254, "

// TestGatewayAsRoute: only systems whose cloud-init is too old to deprecate gateway4 get that key.
func TestGatewayAsRoute(t *testing.T) {
	for name, p := range builtin() {
		old := name == "centos7-docker"
		if got := plannedWith(t, name, "").Config.GatewayAsRoute; p.Format.V == "cloud-init" && got == old {
			t.Errorf("%s: the gateway is written as a route: %v", name, got)
		}
	}
}

// TestNICNames: cloud-init renames no NIC that the initramfs has brought up, and none after the first boot.
func TestNICNames(t *testing.T) {
	const more = "      mac: \"52:54:00:AA:00:01\"\n" + staticNetwork + `ethernets: {san: {match: {macaddress: "52:54:00:aa:00:02"}}}}`
	for profile, want := range map[string]struct{ step, udev bool }{
		"ubuntu2604-containerd": {step: true}, "ubuntu2404-containerd": {}, "el9-containerd": {}, "el10-containerd": {udev: true},
		"al2023-containerd": {udev: true}, "flatcar-containerd": {},
	} {
		m := plannedWith(t, profile, more)
		for _, e := range m.Config.Network.Ethernets {
			udev := fileOf(m, "/etc/systemd/network/30-muster-"+e.Name+".link") != ""
			if e.NamedLater != want.step || udev != want.udev {
				t.Errorf("%s: %s is named by a step: %v, by a file for udev: %v", profile, e.Name, e.NamedLater, udev)
			}
		}
		named := strings.Contains(fileOf(m, ConfFile), "\nNIC_NAMES=('lan0 52:54:00:aa:00:01' 'san 52:54:00:aa:00:02')\n")
		step := strings.Contains(fileOf(m, m.Profile.Paths.Scripts.V+"/muster.sh"), "prepare_nic-names")
		if named != want.step || step != named {
			t.Errorf("%s: node.conf has the names: %v, muster.sh the step: %v", profile, named, step)
		}
	}
}

// TestSettingsForNetworkManager: nmcli sets what cloud-init's renderer loses.
func TestSettingsForNetworkManager(t *testing.T) {
	const (
		bond = staticNetwork + "interface: bond0, ethernets: {ens5: {dhcp4: true}}, bonds: {bond0: {interfaces: [ens3, ens4], " +
			"parameters: {mode: 802.3ad, lacp-rate: fast, transmit-hash-policy: layer3+4}}}}"
		slow = staticNetwork + "interface: bond0, bonds: {bond0: {interfaces: [ens3], parameters: {mode: active-backup, lacp-rate: slow}}}}"
		dual = "    - {name: w1, role: worker, address: \"10.0.0.2,fd00::2\", network: {interface: eth0, prefixLength: 24, " +
			"gateway: \"10.0.0.254,fe80::1\"}}"
	)
	for _, c := range []struct{ profile, more, want string }{
		{"el10-containerd", bond, "'ens5 ipv4.route-metric 2000' 'bond0 +bond.options lacp_rate=fast,xmit_hash_policy=layer3+4'"},
		{"el10-containerd", slow, ""}, {"el10-containerd", dual, ""},
		{"el9-containerd", bond, ""}, {"el9-containerd", dual, "'eth0 ipv6.gateway fe80::1'"},
		{"debian13-containerd", bond, ""}, {"debian13-containerd", dual, ""}, {"fcos-containerd", bond, ""},
	} {
		machines, _ := planned(t, strings.Replace(small, "debian12-containerd", c.profile, 1)+c.more+"\n")
		m := machines[len(machines)-1]
		_, got, _ := strings.Cut(fileOf(m, ConfFile), "\nNETWORK_SETTINGS=(")
		if got, _, _ = strings.Cut(got, ")\n"); got != c.want {
			t.Errorf("%s with %s: nmcli gets %s, want %s", c.profile, c.more, got, c.want)
		}
		if kept := m.Config.Network.Ethernets[0].Gateway6.IsValid(); kept != (c.more == dual && c.want == "") {
			t.Errorf("%s with %s: network-config has a gateway for IPv6: %v", c.profile, c.more, kept)
		}
	}
}

// TestVLANNames: an ifcfg file of cloud-init has the ID of a VLAN only in its name.
func TestVLANNames(t *testing.T) {
	const instead = "; rename it to vlan31 or eth0.31"
	for name, says := range map[string]string{
		"vlan31": "", "vlan0031": "", "eth0.31": "", "storage.31": "",
		"nodes": "nodes has none", "vlan100": "vlan100 says 100", "eth0.310": "eth0.310 says 310", "net31": "net31 has none",
	} {
		for profile, ifcfg := range map[string]bool{"el9-containerd": true, "centos7-docker": true, "el10-containerd": false,
			"debian13-containerd": false} {
			_, problems := planned(t, strings.Replace(small, "debian12-containerd", profile, 1)+staticNetwork+"interface: "+name+
				", vlans: {"+name+": {id: 31, link: eth0}}}\n")
			if refused := ifcfg && says != ""; refused != (len(problems) > 0) ||
				(refused && !strings.HasSuffix(problems[0].String(),
					profile+" derives the ID of a VLAN from its name, and "+says+instead)) {
				t.Errorf("%s on %s: problems are %v", name, profile, problems)
			}
		}
	}
}
