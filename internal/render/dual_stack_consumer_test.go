//go:build consumers

package render_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/render"
	"muster/test/support/consumer"
)

// TestRenderersTakeDefaultRoutes: a gateway that is written as a route becomes the default route.
func TestRenderersTakeDefaultRoutes(t *testing.T) {
	cfg := sample()
	cfg.GatewayAsRoute = true
	config := data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.NetworkConfig)
	networkd := netplan(t, config, "networkd")["10-netplan-ens33.network"]
	ifcfg := consumer.NetConvert(t, config, "sysconfig")["etc/sysconfig/network-scripts/ifcfg-ens33"]
	keyfile := consumer.NetConvert(t, config, "network-manager")["etc/NetworkManager/system-connections/cloud-init-ens33.nmconnection"]
	for want, text := range map[string]string{
		"[Route]\nDestination=0.0.0.0/0\nGateway=192.168.31.2\n": networkd, "[Route]\nDestination=::/0\nGateway=fe80::1\n": networkd,
		"\nGATEWAY=192.168.31.2\n": ifcfg, "\nroute1=0.0.0.0/0,192.168.31.2\n": keyfile,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}

// TestRenderersTakeBothFamilies: cloud-init and netplan write both addresses and both gateways for a card, a bond and a VLAN.
func TestRenderersTakeBothFamilies(t *testing.T) {
	own := node.Link{
		Addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.5/24"), netip.MustParsePrefix("fd00::5/64")},
		Gateway:   netip.MustParseAddr("10.0.0.1"), Gateway6: netip.MustParseAddr("fe80::1"),
		Nameservers: []netip.Addr{netip.MustParseAddr("10.0.0.53"), netip.MustParseAddr("fd00::53")},
	}
	for at, name := range []string{"eth0", "bond0", "vlan5"} {
		cfg := small()
		cfg.Network = &node.Network{Ethernets: []node.Ethernet{{Link: node.Link{Name: "eth0"}}}}
		if at > 0 {
			cfg.Network.Bonds = []node.Bond{{Link: node.Link{Name: "bond0"}, Interfaces: []string{"eth0"}, Mode: "active-backup"}}
		}
		if at > 1 {
			cfg.Network.VLANs = []node.VLAN{{Link: node.Link{Name: "vlan5"}, ID: 5, Parent: "bond0"}}
		}
		own.Name = name
		*cfg.Network.Links()[at] = own
		config := data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.NetworkConfig)
		for _, c := range []struct {
			files map[string]string
			file  string
			want  []string
		}{
			{netplan(t, config, "networkd"), "10-netplan-%s.network",
				[]string{"Address=10.0.0.5/24", "Address=fd00::5/64", "Gateway=10.0.0.1", "Gateway=fe80::1", "IPv6AcceptRA=no"}},
			{consumer.NetConvert(t, config, "sysconfig"), "etc/sysconfig/network-scripts/ifcfg-%s",
				[]string{"IPADDR=10.0.0.5", "IPV6ADDR=fd00::5/64", "GATEWAY=10.0.0.1", "IPV6_DEFAULTGW=fe80::1", "IPV6_AUTOCONF=no"}},
			{consumer.NetConvert(t, config, "network-manager"), "etc/NetworkManager/system-connections/cloud-init-%s.nmconnection",
				[]string{"address1=10.0.0.5/24", "address1=fd00::5/64", "gateway=10.0.0.1", "gateway=fe80::1"}},
		} {
			file := fmt.Sprintf(c.file, name)
			for _, line := range c.want {
				if !strings.Contains(c.files[file], "\n"+line+"\n") {
					t.Errorf("%s has no %s:\n%v", file, line, c.files)
				}
			}
		}
	}
}
