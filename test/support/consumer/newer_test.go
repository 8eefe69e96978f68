//go:build consumers

package consumer_test

import (
	"flag"
	"strings"
	"testing"

	"muster/test/support/consumer"
)

var release = flag.String("release", string(consumer.Debian13), "the newer Debian: debian13 or unstable")

func TestNewerCloudInit(t *testing.T) {
	t.Parallel()
	const (
		plain  = "#cloud-config\nhostname: a\n"
		routed = "version: 2\nethernets: {eth0: {addresses: [10.0.0.2/24], routes: [{to: 0.0.0.0/0, via: 10.0.0.1}]}}\n"
		dated  = "version: 2\nethernets: {eth0: {addresses: [10.0.0.2/24], gateway4: 10.0.0.1}}\n"
		typo   = "version: 2\nethernets: {eth0: {adresses: [10.0.0.2/24]}}\n"
	)
	cases := []struct{ userData, network, renderer, want string }{
		{plain, routed, "netplan", ""},
		{plain, routed, "network-manager", ""},
		{"#cloud-config\nhostnme: a\n", routed, "netplan", "degraded"},
		{"#cloud-config\nusers: [{name: a, lock-passwd: true}]\n", routed, "netplan", "DEPRECATED"},
		{"#cloud-config\nbootcmd: ['false']\n", routed, "netplan", "error"},
		{plain, dated, "netplan", "`gateway4` has been deprecated"},
		{plain, dated, "sysconfig", "degraded"},
		{plain, typo, "netplan", "degraded"},
		{plain, "version: 2\nethernets: {eth0: {dhcp4: 7}}\n", "networkd", "degraded"},
	}
	var boots []consumer.Boot
	for _, c := range cases {
		boots = append(boots, consumer.Boot{Renderer: c.renderer, Seed: map[string][]byte{
			"user-data": []byte(c.userData), "meta-data": []byte("instance-id: a\n"), "network-config": []byte(c.network)}})
	}
	for i, got := range consumer.Release(*release).CloudInitStatus(t, boots...) {
		c := cases[i]
		if (c.want == "") != (got.Complaints == "") || !strings.Contains(got.Complaints, c.want) {
			t.Errorf("%s with\n%s%swant a complaint with %q, got\n%s", c.renderer, c.userData, c.network, c.want, got.Complaints)
		}
		if (c.renderer == "network-manager") != (len(got.Keyfiles) == 1) {
			t.Errorf("%s has the keyfiles %v", c.renderer, got.Keyfiles)
		}
	}
}

// TestNewerPrograms: each program takes a right file, and fails the test for a wrong one, also where it only warns.
func TestNewerPrograms(t *testing.T) {
	r := consumer.Release(*release)
	keepalived := func(tb testing.TB, files map[string][]byte) { r.Keepalived(tb, files, nil) }
	const (
		keyfile = "[connection]\nid=a\ntype=ethernet\n[ipv4]\nmethod=manual\naddress1=10.0.0.2/24\ndns=10.0.0.1;\n"
		vrrp    = "global_defs {\n enable_script_security\n script_user root\n}\nvrrp_script a {\n script \"/usr/bin/true\"\n}\n" +
			"vrrp_instance a {\n interface eth0\n virtual_router_id 1\n virtual_ipaddress {\n 10.0.0.9/32\n }\n track_script {\n a\n }\n}\n"
	)
	for _, c := range []struct {
		name                  string
		read                  func(testing.TB, map[string][]byte)
		right, old, new, want string
	}{
		{"address", r.NetworkManager, keyfile, "10.0.0.2/24", "", "is no connection"},
		{"metric", r.NetworkManager, keyfile + "route-metric=5\n", "=5", "=five", "route-metric"},
		{"key.conf", r.NetworkManager, "[keyfile]\nunmanaged-devices=a\n", "devices", "device", "unknown key"},
		// Only 2.3 and later refuse a link in the path.
		{"keepalived", keepalived, vrrp, "/usr/bin/", "/bin/", "insecure"},
		{"nft", r.Nft, "table inet a { chain b { tcp dport 22 accept; }; }\n", "dport", "port", "syntax error"},
		// The classic sudo takes this.
		{"sudo", r.SudoRs, "a ALL=(ALL) NOPASSWD:ALL\n", "NOPASSWD:", "LOG_OUTPUT:", "LOG_OUTPUT"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			wrong := strings.Replace(c.right, c.old, c.new, 1)
			said := consumer.Refuses(t, func(tb testing.TB) {
				c.read(tb, map[string][]byte{"right/" + c.name: []byte(c.right), "wrong/" + c.name: []byte(wrong)})
			})
			if !strings.Contains(said, c.want) || !strings.Contains(said, "wrong") || strings.Contains(said, "right") {
				t.Errorf("want %q, and only about the wrong file:\n%s", c.want, said)
			}
		})
	}
}
