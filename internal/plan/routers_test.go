package plan

import (
	"strings"
	"testing"
)

// TestWaitForNoRouter: interfaces without DHCP do not wait for a router, unless their default route has to go with their cable.
func TestWaitForNoRouter(t *testing.T) {
	const static, bond = "prefixLength: 24, gateway: 10.0.0.254", "bonds: {bond0: {interfaces: [eth0], parameters: {mode: active-backup}}}"
	for network, want := range map[string]string{
		"interface: eth0, mtu: 1400":                                          "",
		"interface: eth0, " + static:                                          "eth0",
		"interface: eth0, prefixLength: 24, ethernets: {eth1: {dhcp4: true}}": "eth0",
		"interface: eth0, ethernets: {eth1: {dhcp4: true}, eth2: {addresses: [10.2.0.1/24]}}, " + static: "eth2",
		"interface: vlan5, vlans: {vlan5: {id: 5, link: bond0}}, " + bond + ", " + static:                "bond0 vlan5",
	} {
		machines, problems := planned(t, small+"  network: {"+network+"}\n")
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		var got []string
		for _, l := range machines[0].Config.Network.Links() {
			if l.WithoutCarrier {
				got = append(got, l.Name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("with %s these do not wait: %v, want %s", network, got, want)
		}
	}
}
