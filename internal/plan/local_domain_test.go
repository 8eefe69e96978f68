package plan

import (
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
)

func TestLocalDomain(t *testing.T) {
	const proxy = `system: {proxy: {http: "http://user:secret@proxy.corp.local:3128"}}`
	const static = "\n  network: {interface: eth0, prefixLength: 24, gateway: 10.0.0.254, nameservers: [10.0.0.53]"
	for fields, want := range map[string]bool{
		proxy:                true,
		proxy + static + "}": true,
		proxy + static + ", search: [other.local]}":                                           true,
		proxy + static + ", search: [corp.local]}":                                            false,
		"system: {ntp: {servers: [NTP.Local]}}":                                               true,
		"kubernetes: {controlPlaneEndpoint: api.corp.local}":                                  true,
		"kubernetes: {imageRepository: harbor.corp.local/k8s}":                                true,
		"registries: {harbor.corp.local: {insecure: true}}":                                   true,
		`rendezvous: {filesURL: "https://files.corp.local/muster"}`:                           true,
		"commands: {before: [mount nas.corp.local:/a /mnt]}":                                  true,
		"cni: {cilium: {values: {image: {repository: harbor.corp.local/cilium}}}}":            true,
		"system: {ntp: {servers: [a.local]}, hosts: [{address: 10.0.0.9, names: [a.local]}]}": false,
		"commands: {after: [curl shop.default.svc.cluster.local]}":                            false,
		"kubernetes: {networking: {dnsDomain: k8s.local}}":                                    false,
		"commands: {before: [cat /etc/fail2ban/jail.local rc.local ~/.local]}":                false,
		"commands: {before: [ping a.localhost a.local.example.com]}":                          false,
		`commands: {before: ["echo ssh-ed25519 AAAAC3 ops@laptop.local"]}`:                    false,
	} {
		for _, profile := range []string{"debian12-containerd", "flatcar-containerd", "el9-containerd"} {
			text := strings.Replace(small, "debian12-containerd", profile+"\n  "+fields, 1)
			machines, _ := planned(t, text)
			hasUnit := slices.ContainsFunc(machines[0].Config.Units, func(u node.Unit) bool { return u.Name == LocalDomainUnit })
			if hasResolved := profile != "el9-containerd"; hasUnit != (want && hasResolved) {
				t.Errorf("%s with %s: has the unit: %v", profile, fields, hasUnit)
			}
		}
	}
}
