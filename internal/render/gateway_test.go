package render_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"gopkg.in/yaml.v3"

	"muster/internal/node"
	"muster/internal/render"
)

// TestGatewaysAsRoutes: network-config has nothing that today's cloud-init deprecates or finds invalid. Encode reads
// it back.
func TestGatewaysAsRoutes(t *testing.T) {
	cfg := sample()
	cfg.GatewayAsRoute = true
	card := &cfg.Network.Ethernets[0]
	card.NamedLater = true
	all := netip.MustParsePrefix("0.0.0.0/0")
	card.Routes = append(card.Routes, node.Route{To: all, Via: netip.MustParseAddr("192.168.31.9"), Metric: 9})
	cfg.Network.VLANs[0].Routes = []node.Route{{To: all, Via: netip.MustParseAddr("10.2.0.1")}}
	got := string(data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.NetworkConfig))
	for text, want := range map[string]bool{
		"gateway4": false, "gateway6": false, `set-name: "ens33"`: false, `set-name: "eth3"`: true, `mii-monitor-interval: "100"`: true,
		"accept-ra: false": true,
		"routes:\n      - to: \"0.0.0.0/0\"\n        via: \"192.168.31.2\"\n      - to: \"::/0\"\n        via: \"fe80::1\"\n": true,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("network-config has %q: %v\n%s", text, !want, got)
		}
	}
}

// TestIntervalAsNumber: earlier releases wrote a bond's interval without quotes.
func TestIntervalAsNumber(t *testing.T) {
	doc := mustEncode(t, render.CloudInit, render.Butane{}, sample())
	config := &doc.Files[len(doc.Files)-1]
	config.Data = []byte(strings.Replace(string(config.Data), `interval: "100"`, "interval: 250", 1))
	read, err := render.ReadBack(render.CloudInit, doc)
	check(t, err)
	if got := read.Network.Bonds[0].MIIMonitorMillis; got != 250 {
		t.Errorf("the interval is %d, want 250", got)
	}
}

// TestNetworkInMetaData: cloud-init's data source for VMware takes the network only from the key network of meta-data.
func TestNetworkInMetaData(t *testing.T) {
	cfg := sample()
	cfg.NetworkInMetaData = true
	doc := mustEncode(t, render.CloudInit, render.Butane{}, cfg)
	var meta struct{ Network map[string]any }
	var network map[string]any
	check(t, yaml.Unmarshal(data(t, doc, render.MetaData), &meta))
	check(t, yaml.Unmarshal(data(t, doc, render.NetworkConfig), &network))
	if diff := cmp.Diff(network, meta.Network); diff != "" {
		t.Errorf("meta-data has another network: %s", diff)
	}
	doc.Files[1].Data = []byte(strings.Replace(string(doc.Files[1].Data), "192.168.31.128", "192.168.31.129", 1))
	if _, err := render.ReadBack(render.CloudInit, doc); err == nil {
		t.Error("two different networks are read as one")
	}
}
