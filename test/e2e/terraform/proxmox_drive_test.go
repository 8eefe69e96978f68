//go:build consumers

package terraform_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/outdir/layout"
	"muster/test/support/consumer"
)

// What Proxmox puts on its cloud-init drive if there are no snippets for it. Source: nocloud_network and
// nocloud_metadata in Cloudinit.pm of qemu-server.
const (
	proxmoxMetaData = "instance-id: 0a4d55a8d778e5022fab701977c5d840bbc486d0\n"
	proxmoxNetwork  = `version: 1
config:
    - type: physical
      name: eth0
      mac_address: '52:54:00:12:34:0a'
      subnets:
      - SUBNET
    - type: nameserver
      address:
      - '192.168.1.1'
      search:
      - 'example.com'
`
	proxmoxStatic = "{type: static, address: '192.168.1.30', netmask: '255.255.255.0', gateway: '192.168.1.1'}"
)

// With Muster's user-data as the user snippet of Proxmox's drive, the real cloud-init sets a machine up although the
// instance-id and the network are foreign, and the meta-data has no host name.
func TestProxmoxDrive(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(examples, "proxmox-drive/cluster.yaml"))
	must(t, err)
	var problems problem.List
	withoutNetwork := regexp.MustCompile(`,\s*network: \{.*?\}`).ReplaceAll(text, nil)
	foreign, err := generate.From(generate.Source{Name: "cluster.yaml", Text: withoutNetwork}, generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	example := rendered(t, "proxmox-drive")
	const node, pool = "nodes/k8s-cp1", "pools/burst"
	if fileOf(foreign, node+"/network-config") != "" {
		t.Fatal("the spec still has a network")
	}
	cases := []struct {
		result                    *generate.Result
		folder, metaData, network string
		hostname, netplan         string
	}{
		{foreign, node, proxmoxMetaData, strings.Replace(proxmoxNetwork, "SUBNET", proxmoxStatic, 1), "k8s-cp1", "192.168.1.30/24"},
		{example, node, proxmoxMetaData, fileOf(example, node+"/network-config"), "k8s-cp1", "192.168.1.30/24"},
		{example, pool, "instance-id: k8s-burst-1\nlocal-hostname: burst-1\n", strings.Replace(proxmoxNetwork, "SUBNET", "type: dhcp4", 1),
			"burst-1", "dhcp4: true"},
	}
	const netplan, conf = "/etc/netplan/50-cloud-init.yaml", "/etc/muster/node.conf"
	var boots []consumer.Boot
	for _, c := range cases {
		boots = append(boots, consumer.Boot{
			Renderer: "netplan", Keep: []string{"/etc/hostname", "/etc/hosts", "/etc/passwd", netplan, conf},
			Seed: map[string][]byte{"user-data": []byte(fileOf(c.result, c.folder+"/user-data")), "meta-data": []byte(c.metaData),
				"network-config": []byte(c.network), "vendor-data": nil},
		})
	}
	for i, booted := range consumer.Debian13.CloudInitStatus(t, boots...) {
		c := cases[i]
		if booted.Complaints != "" {
			t.Errorf("case %d: %s", i, booted.Complaints)
		}
		for path, want := range map[string]string{
			"/etc/hostname": c.hostname + "\n", "/etc/passwd": "\nops:", netplan: c.netplan,
			"/etc/hosts": fileOf(c.result, c.folder+"/"+layout.Embedded("/etc/hosts")),
			conf:         fileOf(c.result, c.folder+"/"+layout.Embedded(conf)),
		} {
			if got := booted.Kept[path[1:]]; want == "" || !strings.Contains(got, want) {
				t.Errorf("case %d: %s lacks %q:\n%s", i, path, want, got)
			}
		}
	}
}

// fileOf returns a file of out/, or "" if there is none.
func fileOf(r *generate.Result, path string) string {
	for _, f := range r.Tree {
		if f.Path == path {
			return string(f.Bytes())
		}
	}
	return ""
}
