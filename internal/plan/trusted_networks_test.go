package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestTrustedNetworksThatOpenThePorts(t *testing.T) {
	const pool = "pools: [{name: burst, role: worker, maxNodes: 1, "
	for setting, warns := range map[string]bool{
		"system: {firewallTrusted: [0.0.0.0/0]}":                                  true,
		"system: {firewallTrusted: [0.0.0.0/0], firewall: ports}":                 true,
		"controlPlane: {system: {firewallTrusted: [0.0.0.0/1, 128.0.0.0/1]}}":     true,
		"system: {firewallTrusted: [198.18.0.0/16, 198.19.0.0/17]}":               true,
		"system: {firewallTrusted: [192.0.0.0/8]}":                                true,
		`system: {firewallTrusted: ["::/0"]}`:                                     true,
		`system: {firewallTrusted: ["2001:db8::/32", "3fff::/48"]}`:               true,
		"system: {firewallTrusted: [198.18.0.0/16, 198.18.4.0/24]}":               false,
		"system: {firewallTrusted: [10.0.0.0/8, 172.16.0.0/12, 203.0.113.0/24]}":  false,
		`system: {firewallTrusted: ["fc00::/7", "2001:db8::/32", 198.18.0.0/16]}`: false,

		"system: {firewallTrusted: [198.18.0.0/15]}\n  kubernetes: {networking: {podSubnet: 198.18.0.0/15}}": false,

		pool + "system: {firewallTrusted: [0.0.0.0/0]}}]":                                    true,
		pool + "platform: hetzner, system: {firewallTrusted: [198.18.0.0/16]}}]":             true,
		pool + `platform: hetzner, system: {firewallTrusted: ["2001:db8::/32"]}}]`:           true,
		pool + "platform: hetzner, system: {firewallTrusted: [198.18.0.0/24, 10.0.0.0/8]}}]": false,
		pool + `platform: ec2, system: {firewallTrusted: ["2001:db8::/56"]}}]`:               false,
	} {
		_, problems := planned(t, small+"  "+setting+"\n")
		if strings.Contains(fmt.Sprint(problems), "firewallTrusted: opens etcd") != warns {
			t.Errorf("%s: %v", setting, problems)
		}
	}
}
