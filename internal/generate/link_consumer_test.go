//go:build consumers

package generate

import (
	"encoding/json"
	"strings"
	"testing"

	"muster/internal/render"
	encoder "muster/internal/render/ignition"
	"muster/templates"
	"muster/test/support/consumer"
)

// linkState renders a node, and returns the addresses and routes that the real network daemon gives its NIC.
func linkState(t *testing.T, profile, network string) string {
	t.Helper()
	result, tree := mustRun(t, "apiVersion: muster/v1\nkind: Cluster\nmetadata: {name: k8s}\nspec:\n  profile: "+profile+
		"\n  platform: libvirt\n  network: {interface: eth0, nameservers: [10.0.0.53], "+network+"}\n"+
		"  nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]\n")
	m := result.Machines[0]
	var files map[string]string
	daemon := "systemd-networkd"
	if m.Profile.NetworkManager() || m.Profile.Butane.Variant.V == "fcos" {
		daemon = "NetworkManager"
	}
	switch renderer := m.Profile.NetworkRenderer.V; {
	case m.Profile.Format.V == render.Ignition:
		files = ignitionNetworkFiles(t, tree["nodes/cp/"+render.IgnitionConfig])
	case renderer == "sysconfig": // Debian's NetworkManager cannot read ifcfg files
		files = consumer.NetConvert(t, tree["nodes/cp/network-config"], "network-manager")
	default:
		files = consumer.NetConvert(t, tree["nodes/cp/network-config"], renderer)
	}
	for _, f := range m.Config.Files {
		if strings.HasPrefix(f.Path, "/etc/systemd/network/") {
			files[f.Path] = string(f.Contents)
		}
	}
	step, err := templates.FS.ReadFile("scripts/prepare/network-manager.sh")
	if err != nil {
		t.Fatal(err)
	}
	script := "step() { :; }; commit() { :; }; sync() { :; }; say() { echo \"$*\"; exit 1; }; LABEL=\n" +
		string(tree["nodes/cp/files/etc/muster/node.conf"]) + string(step) + "run_step\n"
	return consumer.LinkState(t, daemon, files, script)
}

func ignitionNetworkFiles(t *testing.T, text []byte) map[string]string {
	t.Helper()
	var config struct {
		Storage struct {
			Files []struct {
				Path     string
				Contents struct{ Source, Compression string }
			}
		}
	}
	if err := json.Unmarshal(text, &config); err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, f := range config.Storage.Files {
		if !strings.HasSuffix(f.Path, ".network") && !strings.HasSuffix(f.Path, ".nmconnection") {
			continue
		}
		contents, err := encoder.DecodeDataURL(f.Contents.Source, f.Contents.Compression)
		if err != nil {
			t.Fatal(err)
		}
		files[f.Path] = string(contents)
	}
	return files
}

// With each renderer, a /32 gets its default route, and router advertisements count unless the spec says otherwise.
func TestLinksOfRealDaemons(t *testing.T) {
	for _, profile := range []string{"debian13", "el9", "el10", "al2023", "flatcar", "fcos"} {
		for _, c := range []struct {
			name, network string
			acceptsRA     bool
		}{
			{"gateway", "prefixLength: 32, gateway: 172.31.1.1", true},
			{"on-link route", "prefixLength: 32, routes: [{to: default, via: 172.31.1.1, on-link: true}], accept-ra: false", false},
		} {
			t.Run(profile+"/"+c.name, func(t *testing.T) {
				t.Parallel()
				state := linkState(t, profile+"-containerd", c.network)
				if !strings.Contains(state, "inet 10.0.0.1/32") || !strings.Contains(state, "default via 172.31.1.1") {
					t.Errorf("the NIC lacks its address or its default route:\n%s", state)
				}
				if strings.Contains(state, "fd00:1:") != c.acceptsRA || (!c.acceptsRA && strings.Contains(state, "via fe80:")) {
					t.Errorf("want router advertisements: %v\n%s", c.acceptsRA, state)
				}
			})
		}
	}
}
