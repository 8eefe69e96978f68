//go:build consumers

package generate

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"muster/test/support/consumer"
)

// TestNamesThatOutliveCloudInit: in the files of cloud-init's networkd renderer, a card has to match its MAC and the
// name that cloud-init itself sets. For boots without cloud-init the document therefore has files by which udev sets
// the name. Other renderers do not need them.
func TestNamesThatOutliveCloudInit(t *testing.T) {
	debian, err := os.ReadFile("../../profiles/debian12-containerd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(recipesBase, "debian12-containerd", "./own.yaml", 1)
	text = strings.Replace(text, "address: 192.168.31.130", `address: 192.168.31.130, mac: "52:54:00:aa:00:01",
       network: {prefixLength: 24, ethernets: {lan1: {match: {macaddress: "52:54:00:aa:00:02"}, dhcp4: true}, eth2: {dhcp4: true}}}`, 1)
	for renderer, want := range map[string][]string{"networkd": {"lan0 52:54:00:aa:00:01", "lan1 52:54:00:aa:00:02"},
		"netplan": nil, "sysconfig": nil} {
		tree, problems := generated(t, text, map[string]string{"own.yaml": strings.Replace(string(debian),
			"networkRenderer: netplan", "networkRenderer: "+renderer, 1)})
		if len(problems) > 0 {
			t.Fatalf("%s: %v", renderer, problems)
		}
		var links []string
		for name, link := range tree {
			if ok, _ := path.Match("nodes/*/files/etc/systemd/network/30-muster-*.link", name); ok {
				links = append(links, valueOf(string(link), "Name")+" "+valueOf(string(link), "PermanentMACAddress"))
			}
		}
		slices.Sort(links)
		if !slices.Equal(links, want) {
			t.Errorf("%s: udev names %q, want %q", renderer, links, want)
		}
		if renderer != "networkd" {
			continue
		}
		var matched []string
		for _, network := range consumer.NetConvert(t, tree["nodes/cp0/network-config"], renderer) {
			if mac := valueOf(network, "MACAddress"); mac != "" {
				matched = append(matched, valueOf(network, "Name")+" "+mac)
			}
		}
		slices.Sort(matched)
		if !slices.Equal(matched, want) {
			t.Errorf("cloud-init's files match %q, want %q", matched, want)
		}
	}
}

// valueOf is the first value of a key in a file of systemd's syntax.
func valueOf(file, key string) string {
	_, rest, _ := strings.Cut(file, "\n"+key+"=")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}
