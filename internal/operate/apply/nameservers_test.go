package apply

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/node"
	"muster/internal/plan"
	"muster/test/support/fake"
)

// c24c573b has put all nameservers on the node's NIC. Its machines keep those files, and a change of the spec is still reported.
func TestNameserversOfEarlierReleases(t *testing.T) {
	t.Parallel()
	const network = "network: {interface: eth1, prefixLength: 24, gateway: 10.0.0.254, nameservers: [10.9.0.53], " +
		"routes: [{to: 10.2.0.0/16, via: 10.0.0.253}], ethernets: {eth0: {dhcp4: true}}}"
	for _, profile := range []string{"debian12-containerd", "al2023-containerd", "flatcar-containerd"} {
		t.Run(profile, func(t *testing.T) {
			patches := []string{network, "{profile: " + profile + ", kubernetes: {version: v1.35.8}}"}
			earlier, err := fake.Planned("testdata/cluster.yaml", fake.SpecText(t, patches...))
			must(t, err)
			for i, m := range earlier.Machines {
				files := slices.DeleteFunc(slices.Clone(m.Config.Files), func(f node.File) bool { return f.Path == node.ResolvedFile })
				if len(files) == len(m.Config.Files) {
					t.Fatalf("%s has no global nameservers", m.Config.Name)
				}
				for j, f := range files {
					switch f.Path {
					case plan.ConfFile:
						files[j].Contents = bytes.Replace(f.Contents, []byte(" "+node.ResolvedFile), nil, 1)
					case "/etc/systemd/network/05-muster-eth1.network":
						files[j].Contents = bytes.Replace(f.Contents, []byte("\n[Route]"), []byte("DNS=10.9.0.53\n\n[Route]"), 1)
					}
				}
				earlier.Machines[i].Config.Files = files
			}
			c := newFake(t, earlier)
			says(t, c.to(Config{}, patches...), succeeds, "!not applied", "!refused", "!network|resolved")
			c.agrees(patches...)
			says(t, c.to(Config{}, append(patches, newSysctl)...), succeeds, "!not applied", "!refused")
			c.agrees(append(patches, newSysctl)...)
			patches[0] = strings.Replace(network, "10.9.0.53", "10.9.0.54", 1)
			says(t, c.to(Config{}, append(patches, newSysctl)...), "not applied: network")
			for name, m := range c.Machines {
				if _, has := m.Files[node.ResolvedFile]; has {
					t.Errorf("%s has got other nameservers", name)
				}
			}
		})
	}
}

// 7636bc60 let DHCP add nameservers, and had no route to Services without a gateway. Its machines keep their settings.
func TestNetworkSettingsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	const dhcp = "network: {interface: eth0, nameservers: [10.0.0.53]}"
	const isolated = "network: {interface: eth0, prefixLength: 24, nameservers: [10.0.0.53], routes: [{to: 10.2.0.0/16, via: 10.0.0.253}]}"
	const oldDropIn = "/etc/systemd/network/10-cloud-init-eth0.network.d/muster.conf"
	settings := regexp.MustCompile(`(?m)^NETWORK_SETTINGS=.*\n`)
	networkdFile := regexp.MustCompile(`/etc/systemd/network/05-muster-eth0.network`)
	for name, c := range map[string]struct{ profile, network string }{
		"NetworkManager": {"el9-containerd", dhcp},
		"networkd":       {"al2023-containerd", dhcp},
		"no gateway":     {"al2023-containerd", isolated},
	} {
		t.Run(name, func(t *testing.T) {
			patches := []string{c.network, "{profile: " + c.profile + ", kubernetes: {version: v1.35.8}}"}
			earlier, err := fake.Planned("testdata/cluster.yaml", fake.SpecText(t, patches...))
			must(t, err)
			for i, m := range earlier.Machines {
				files := slices.Clone(m.Config.Files)
				for j, f := range files {
					files[j].Path = networkdFile.ReplaceAllString(f.Path, oldDropIn)
					if f.Path != plan.ConfFile {
						continue
					}
					files[j].Contents = networkdFile.ReplaceAll(settings.ReplaceAll(f.Contents, nil), []byte(oldDropIn))
					if bytes.Equal(files[j].Contents, f.Contents) {
						t.Fatalf("%s has none of the new settings", m.Config.Name)
					}
				}
				earlier.Machines[i].Config.Files = files
			}
			cluster := newFake(t, earlier)
			says(t, cluster.to(Config{}, patches...), succeeds, "!not applied", "!refused", "!network")
			cluster.agrees(patches...)
			patches[0] = strings.Replace(c.network, "10.0.0.53", "10.0.0.54", 1)
			says(t, cluster.to(Config{}, patches...), "not applied: network")
		})
	}
}

// On a running machine, the resolv.conf for pods comes, changes and goes together with the kubelet's flag. Running pods
// keep their copy, so the plan asks for a restart of CoreDNS.
func TestResolvConfForPods(t *testing.T) {
	t.Parallel()
	profile := filepath.Join(t.TempDir(), "eni.yaml")
	must(t, os.WriteFile(profile, []byte("extends: debian12-containerd\nname: eni\nnetworkRenderer: eni\n"), 0o644))
	network := func(settings string) string {
		return "{profile: " + profile + ", network: {interface: eth0" + settings + "}}"
	}
	const restartsDNS = "warning: .*rollout restart deployment coredns"
	c := newFake(t, specWith(t, network("")))
	for _, step := range []struct{ settings, want string }{
		{", nameservers: [10.0.0.53]", "nameserver 10.0.0.53\n"},
		{", nameservers: [10.0.0.54]", "nameserver 10.0.0.54\n"},
		{"", ""},
	} {
		says(t, c.to(keep("network"), network(step.settings)), "the kubelet restarts", restartsDNS, "!not applied", succeeds)
		c.agrees(network(step.settings))
		for name, m := range c.Machines {
			flags := m.Files["/var/lib/kubelet/kubeadm-flags.env"].Text
			hasFlag := strings.Contains(flags, "--resolv-conf="+plan.PodResolvConfFile)
			if got := m.Files[plan.PodResolvConfFile].Text; got != step.want || hasFlag != (step.want != "") {
				t.Errorf("%s has %q and %s, want %q", name, got, flags, step.want)
			}
		}
	}
}
