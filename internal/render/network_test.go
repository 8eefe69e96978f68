//go:build consumers

package render_test

import (
	"bytes"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/node"
	"muster/internal/render"
	"muster/test/support/consumer"
)

// TestBothFormatsMeanTheSameNetwork compares Ignition's files for systemd-networkd with those that netplan writes
// from network-config. It also compares them with those that cloud-init's own renderer writes, as far as that knows
// the settings.
func TestBothFormatsMeanTheSameNetwork(t *testing.T) {
	cfg := sample()
	root := t.TempDir()
	consumer.IgnitionApply(t, data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig), root)
	ours := meaning(filesOf(t, filepath.Join(root, "etc/systemd/network")))
	config := data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.NetworkConfig)
	if diff := cmp.Diff(ours, meaning(netplan(t, config, "networkd"))); diff != "" {
		t.Errorf("netplan's files mean something else (- ours, + netplan's): %s", diff)
	}

	// cloud-init's own renderer writes no .netdev files, and cloud-init renames interfaces itself. Settings of routes
	// that it loses are refused for profiles with that renderer.
	cfg.Network.Bonds, cfg.Network.VLANs = nil, nil
	for i := range cfg.Network.Ethernets {
		withoutLosses(&cfg.Network.Ethernets[i].Link)
	}
	root = t.TempDir()
	consumer.IgnitionApply(t, data(t, mustEncode(t, render.Ignition, flatcar, cfg), render.IgnitionConfig), root)
	ours = meaning(filesOf(t, filepath.Join(root, "etc/systemd/network")))
	for name := range ours {
		ours[name] = slices.DeleteFunc(ours[name], func(s string) bool {
			return strings.HasPrefix(s, "rename ") || strings.HasPrefix(s, "Network.Bond ") || strings.HasPrefix(s, "Network.VLAN ")
		})
		if len(ours[name]) == 0 {
			delete(ours, name)
		}
	}
	config = data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.NetworkConfig)
	if diff := cmp.Diff(ours, meaning(consumer.NetConvert(t, config, "networkd"))); diff != "" {
		t.Errorf("cloud-init's files mean something else (- ours, + cloud-init's): %s", diff)
	}
}

// withoutLosses removes settings that only netplan and Ignition carry.
func withoutLosses(l *node.Link) {
	l.Optional, l.Gateway6 = false, netip.Addr{}
	for i := range l.Routes {
		l.Routes[i].Metric, l.Routes[i].OnLink = 0, false
	}
}

// TestKeyfiles compares Ignition's files for NetworkManager with those that netplan writes from network-config.
func TestKeyfiles(t *testing.T) {
	cfg := sample()
	root := t.TempDir()
	fcos := render.Butane{Variant: "fcos", Version: "1.6.0"}
	consumer.IgnitionApply(t, data(t, mustEncode(t, render.Ignition, fcos, cfg), render.IgnitionConfig), root)
	folder := filepath.Join(root, "etc/NetworkManager/system-connections")
	entries, err := os.ReadDir(folder)
	check(t, err)
	for _, e := range entries {
		if info, err := e.Info(); err != nil || info.Mode() != 0o600 {
			t.Errorf("NetworkManager does not read %s, whose mode is %v (%v)", e.Name(), info.Mode(), err)
		}
	}
	config := data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.NetworkConfig)
	if diff := cmp.Diff(connections(filesOf(t, folder)), connections(netplan(t, config, "NetworkManager"))); diff != "" {
		t.Errorf("netplan's files mean something else (- ours, + netplan's): %s", diff)
	}
}

// connections reduces keyfiles to sorted settings for each interface. It leaves out what only one side writes: names
// of files, defaults, and settings of ours that netplan does not have.
func connections(files map[string]string) map[string][]string {
	all := map[string][]string{}
	carrier := strings.NewReplacer()
	for _, text := range files { // netplan names the interface below a VLAN by the UUID of its file
		if _, rest, found := strings.Cut(text, "\nuuid="); found {
			uuid, rest, _ := strings.Cut(rest, "\ninterface-name=")
			name, _, _ := strings.Cut(rest, "\n")
			carrier = strings.NewReplacer(uuid, name)
		}
	}
	for file, text := range files {
		_, name, _ := strings.Cut(file, "-")
		section := ""
		for line := range strings.Lines(carrier.Replace(text)) {
			line = strings.TrimSpace(line)
			key, value, isSetting := strings.Cut(line, "=")
			switch {
			case strings.HasPrefix(line, "["):
				section = line
			case !isSetting, slices.Contains([]string{"id", "uuid", "wake-on-lan", "ip6-privacy", "may-fail", "ignore-auto-dns"}, key):
			case value == "ignore", value == "link-local", section == "[ipv6]" && key == "dns-search":
			default:
				all[name] = append(all[name], section+line)
			}
		}
		slices.Sort(all[name])
	}
	return all
}

// TestOtherRenderersTakeTheNetwork lets cloud-init write the network in the ways of Debian and of CentOS.
func TestOtherRenderersTakeTheNetwork(t *testing.T) {
	cfg := sample()
	config := data(t, mustEncode(t, render.CloudInit, render.Butane{}, cfg), render.NetworkConfig)
	for renderer, want := range map[string][]string{
		"eni": {"iface ens33 inet static", "address 192.168.31.128/24", "gateway 192.168.31.2", "iface ens33.7",
			"bond-mode 802.3ad", "iface 1e3 inet dhcp\n    metric 2000"},
		"sysconfig": {"DEVICE=ens33\n", "HWADDR=00:11:22:33:44:55", "IPADDR=192.168.31.128", "GATEWAY=192.168.31.2",
			"DNS1=223.5.5.5", "BONDING_OPTS=\"mode=802.3ad", "DEVICE=ens33.7",
			"BOOTPROTO=dhcp\nDEVICE=1e3\nMETRIC=2000\n"},
	} {
		var all strings.Builder
		for _, text := range consumer.NetConvert(t, config, renderer) {
			all.WriteString(text)
		}
		for _, w := range want {
			if !strings.Contains(all.String(), w) {
				t.Errorf("%s has no %q:\n%s", renderer, w, all.String())
			}
		}
	}
}

// netplan returns the files that Debian 12's netplan writes for networkd or NetworkManager. It runs in the root that
// make tools makes, because an installed netplan would take part in the machine's own next boot.
func netplan(t *testing.T, networkConfig []byte, renderer string) map[string]string {
	t.Helper()
	debian, err := filepath.Abs("../../build/chroot-debian12")
	check(t, err)
	root, err := os.MkdirTemp(filepath.Join(debian, "tmp"), "netplan-")
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(root)) })
	write(t, root, "etc/netplan/50-test.yaml", "network:\n  renderer: "+renderer+"\n"+string(indent(networkConfig)))
	if out, err := exec.Command("chroot", debian, "netplan", "generate", "--root-dir",
		"/tmp/"+filepath.Base(root)).CombinedOutput(); err != nil {
		t.Fatalf("netplan (run make tools): %v\n%s", err, out)
	}
	if renderer == "NetworkManager" {
		return filesOf(t, filepath.Join(root, "run/NetworkManager/system-connections"))
	}
	return filesOf(t, filepath.Join(root, "run/systemd/network"))
}

func indent(text []byte) []byte {
	return append([]byte("  "), bytes.ReplaceAll(bytes.TrimSpace(text), []byte("\n"), []byte("\n  "))...)
}

func filesOf(t *testing.T, folder string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(folder)
	check(t, err)
	files := map[string]string{}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(folder, e.Name()))
		check(t, err)
		files[e.Name()] = string(text)
	}
	return files
}

// meaning reduces files of systemd-networkd to sorted statements for each interface, with one form for settings that
// mean the same. The name of a file has the name of its interface.
func meaning(files map[string]string) map[string][]string {
	all := map[string][]string{}
	for file, text := range files {
		name := file[strings.LastIndexByte(file, '-')+1:]
		kind := filepath.Ext(name)
		name = strings.TrimSuffix(name, kind)
		section, route := "", ""
		say := func(s string) {
			if s != "" {
				all[name] = append(all[name], s)
			}
		}
		for line := range strings.Lines(text + "[End]\n") {
			line = strings.TrimSpace(line)
			if strings.HasPrefix(line, "[") {
				say(route)
				section, route = strings.Trim(line, "[]"), ""
				if section == "Route" {
					route = "route"
				}
				continue
			}
			key, value, isSetting := strings.Cut(line, "=")
			if !isSetting || strings.HasPrefix(line, "#") {
				continue
			}
			if section == "Route" {
				route += " " + key + " " + strings.Replace(value, "yes", "true", 1)
				continue
			}
			for _, s := range statements(kind, section, key, value) {
				say(s)
			}
		}
	}
	for name := range all {
		all[name] = canonicalRoutes(all[name])
		slices.Sort(all[name])
		all[name] = slices.Compact(all[name])
	}
	return all
}

// statements are what one setting outside of routes says.
func statements(kind, section, key, value string) []string {
	switch section + "." + key {
	case "Match.MACAddress", "Match.PermanentMACAddress":
		return []string{"mac " + value}
	case "Match.Name", "Match.Kind", "Match.Type", "NetDev.Name", "Link.WakeOnLan",
		"Network.LinkLocalAddressing", "Network.ConfigureWithoutCarrier", "DHCP.UseMTU":
		return nil // how to find the interface, or what netplan says always
	case "Link.Name":
		return []string{"rename " + value}
	case "Network.DHCP":
		if value == "no" {
			return nil
		}
		return []string{"dhcp " + strings.Replace(value, "yes", "ipv4", 1)}
	case "Link.RequiredForOnline":
		return []string{"optional"}
	case "DHCP.RouteMetric", "DHCPv4.RouteMetric":
		return []string{"dhcp metric " + value}
	case "DHCP.UseDNS", "DHCPv4.UseDNS":
		return []string{"dhcp without DNS " + strings.Replace(strings.ToLower(value), "no", "false", 1)}
	case "Network.Gateway":
		return []string{"route Gateway " + value}
	case "Network.Domains", "Network.DNS":
		var all []string
		for _, v := range strings.Fields(value) {
			all = append(all, key+" "+v)
		}
		return all
	case "NetDev.MTUBytes", "Link.MTUBytes":
		return []string{"MTU " + value}
	}
	if section == "Address" {
		section = "Network" // a section of its own for one address says the same
	}
	return []string{section + "." + key + " " + value}
}

// canonicalRoutes writes a default route without its destination, and destination before gateway.
func canonicalRoutes(all []string) []string {
	for i, s := range all {
		words := strings.Fields(s)
		if words[0] != "route" {
			continue
		}
		to := ""
		via := ""
		more := ""
		for j := 1; j+1 < len(words); j += 2 {
			if words[j] == "Gateway" {
				via = words[j+1]
			} else if words[j] != "Destination" {
				more += " " + words[j] + " " + words[j+1]
			} else if p, err := netip.ParsePrefix(words[j+1]); err == nil && p.Bits() > 0 {
				to = " to " + p.String()
			}
		}
		all[i] = "route" + to + " via " + via + more
	}
	return all
}
