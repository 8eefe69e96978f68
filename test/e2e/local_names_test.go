//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// systemd-resolved resolves the spec's names in .local, with nameservers from the spec and from DHCP: for a snippet, and
// after a restart of networkd. Other names still resolve, and pods' resolv.conf does not change. The machines
// join no cluster.
func TestPrebuilt_LocalNames(t *testing.T) {
	const (
		lookUpLocal = "getent ahostsv4 ntp.corp.local"
		static      = "nameservers: [" + farNameserver + "], search: [example.com], ethernets: {uplink: {addresses: [10.78.0.2/24]}}"
	)
	for _, one := range []struct{ name, network, server string }{
		{"static", static, "10.78.0.99"},
		{"dhcp", "search: [example.com], ethernets: {uplink: {dhcp4: true}}", farNameserver},
	} {
		t.Run(one.name, func(t *testing.T) {
			c := &cluster{t: t, dir: filepath.Join(runs, t.Name()), kept: filepath.Join(last, t.Name())}
			must(t, os.RemoveAll(c.kept))
			besideSpec(t, "cluster.yaml", `apiVersion: muster/v1
kind: Cluster
metadata: {name: names}
spec:
  profile: debian12-containerd
  network: {interface: host0, prefixLength: 24, `+one.network+`}
  system: {ntp: {servers: [ntp.corp.local]}}
  cloudConfig: [{text: 'runcmd: ["`+lookUpLocal+` >/opt/resolving; mv /opt/resolving /opt/resolved"]'}]
  nodes:
    - {name: cp, role: control-plane, address: 10.77.0.130}
    - {name: `+one.name+`, role: worker, address: 10.77.0.128}
`)
			c.gen()
			c.system = system{layers: []string{plainRoot}}
			m := c.machine(one.name)
			m.addUplinkOffering(t, one.server)
			m.boot(t)
			c.wait(soon, "the snippet has run", func() string {
				if !m.has("opt/resolved") {
					return "/opt/resolved is missing"
				}
				return ""
			})
			c.says(read(t, m.path("opt/resolved")), gateway)
			m.inside(t, "sh", "-ec", "systemctl restart systemd-networkd systemd-resolved; /lib/systemd/systemd-networkd-wait-online")
			for _, name := range []string{"proxy.other.local", "mirror.example.org"} {
				c.says(m.inside(t, "resolvectl", "query", "-4", name), gateway)
			}
			c.says(m.inside(t, "grep", "-v", "^#\\|^$", "/run/systemd/resolve/resolv.conf"),
				"^nameserver "+farNameserver+"\nsearch example.com\n$")
			m.cut(t)
		})
	}
	keepPassed(t)
}
