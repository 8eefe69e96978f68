package render_test

import (
	"testing"

	"muster/internal/render"
)

// TestWithoutCarrier: only netplan and networkd's own files get the setting, and Encode leaves its argument as it is.
func TestWithoutCarrier(t *testing.T) {
	for _, kind := range kinds {
		for _, netplan := range []bool{true, false} {
			cfg := sample()
			cfg.Netplan, cfg.Network.Ethernets[0].WithoutCarrier = netplan, true
			cfg.Network.Ethernets[0].Routes, cfg.Network.Ethernets[1].Optional = nil, false // which need netplan
			cfg.Network.Ethernets[1].DHCPWithoutDNS = false
			read, err := render.ReadBack(kind.format, mustEncode(t, kind.format, kind.butane, cfg))
			check(t, err)
			got := false
			for _, l := range read.Network.Links() {
				got = got || l.WithoutCarrier
			}
			want := (kind.format == render.CloudInit && netplan) || kind.butane.Variant == "flatcar"
			if got != want || !cfg.Network.Ethernets[0].WithoutCarrier {
				t.Errorf("%s, netplan %v: the document has the setting: %v", kind.name, netplan, got)
			}
		}
	}
}
