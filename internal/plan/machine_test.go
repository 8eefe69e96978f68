package plan

import (
	"strings"
	"testing"
)

// fileOf returns the text of a file on a machine, or "" if it has none.
func fileOf(m Machine, path string) string {
	for _, f := range m.Config.Files {
		if f.Path == path {
			return string(f.Contents)
		}
	}
	return ""
}

// TestShutdown: systemd waits as long as the kubelet needs, also with the file of unattended-upgrades, which it reads before.
func TestShutdown(t *testing.T) {
	const name, other = "zz-muster.conf", "unattended-upgrades-logind-maxdelay.conf"
	if name < other {
		t.Errorf("systemd reads %s before %s", name, other)
	}
	for config, want := range map[string]string{
		"kubelet: {config: {systemReserved: {cpu: 100m}}}":                                    "",
		"kubelet: {config: {shutdownGracePeriod: 60s, shutdownGracePeriodCriticalPods: 20s}}": "60",
		"patches: {KubeletConfiguration: {shutdownGracePeriod: 2m0.5s}}":                      "121",
		"kubelet: {config: {shutdownGracePeriod: 0s}}":                                        "",
		"kubelet: {config: {shutdownGracePeriodByPodPriority: [{priority: 0, shutdownGracePeriodSeconds: 40}, " +
			"{priority: 100000, shutdownGracePeriodSeconds: 30}]}}": "70",
	} {
		machines, _ := planned(t, small+"  kubernetes: {"+config+"}\n")
		if want != "" {
			want = "[Login]\nInhibitDelayMaxSec=" + want + "\n"
		}
		if got := fileOf(machines[0], "/etc/systemd/logind.conf.d/"+name); got != want {
			t.Errorf("%s: systemd is told %q, want %q", config, got, want)
		}
	}
}

// TestPatchFolders: a folder that kubeadm's documents name exists on each machine.
func TestPatchFolders(t *testing.T) {
	const text = small + `      files: [{path: /etc/kubeadm/kube-apiserver.yaml, contents: "spec: {priority: 1}"}]
    - {name: w1, role: worker, address: 10.0.0.2}
  kubernetes: {patches: {InitConfiguration: {patches: {directory: /etc/kubeadm}}, JoinConfiguration: {patches: {directory: /etc/kubeadm/}}}}
`
	machines, _ := planned(t, text)
	for i, want := range []string{"/etc/kubeadm/kube-apiserver.yaml", "/etc/kubeadm/README"} {
		var got []string
		for _, f := range machines[i].Config.Files {
			if strings.HasPrefix(f.Path, "/etc/kubeadm/") {
				got = append(got, f.Path)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s has %v in the folder, want %s", machines[i].Config.Name, got, want)
		}
	}
}

// TestUncheckedMirrors: the certificate of a mirror is not checked if the mirror is one of the insecure registries.
func TestUncheckedMirrors(t *testing.T) {
	for _, c := range []struct {
		mirror, insecure string
		want             bool
	}{
		{"https://10.0.0.5", "10.0.0.5", true},
		{"https://10.0.0.5/v2/hub", "10.0.0.5", true},
		{"https://Mirror.example.com:5000", "mirror.example.com:5000", true},
		{"https://10.0.0.5:443", "10.0.0.5", true},
		{"https://10.0.0.5", "10.0.0.5:443", true},
		{"https://10.0.0.5:5000", "10.0.0.5", false},
		{"https://10.0.0.50", "10.0.0.5", false},
	} {
		settings := "registryMirrors: [\"" + c.mirror + "\"], insecureRegistries: [\"" + c.insecure + "\"]}\n"
		machines, _ := planned(t, small+"  containerd: {"+settings)
		hosts := fileOf(machines[0], "/etc/containerd/certs.d/docker.io/hosts.toml")
		if got := strings.Contains(hosts, "skip_verify = true"); got != c.want {
			t.Errorf("%v: containerd does not check the mirror: %v", c, got)
		}
		machines, _ = planned(t, strings.Replace(small, "debian12-containerd", "debian12-crio", 1)+"  crio: {"+settings)
		_, mirror, _ := strings.Cut(fileOf(machines[0], crioRegistriesFile), "[[registry.mirror]]")
		mirror, _, _ = strings.Cut(mirror, "[[registry]]")
		if got := strings.Contains(mirror, "insecure = true"); got != c.want {
			t.Errorf("%v: CRI-O does not check the mirror: %v\n%s", c, got, mirror)
		}
	}
}

// TestNetworkManagerLists: NetworkManager reads its files in the order of their names. A file that sets a list replaces those
// before it, and one with += adds to them.
func TestNetworkManagerLists(t *testing.T) {
	for _, network := range []string{"cilium", "calico"} {
		for _, profile := range []string{"el9-containerd", "el10-containerd", "fcos-containerd"} {
			machines, _ := planned(t, strings.Replace(small, "debian12-containerd", profile, 1)+"  cni: {"+network+": {}}\n")
			set, added := "", ""
			for _, f := range machines[0].Config.Files {
				switch text := string(f.Contents); {
				case !strings.HasPrefix(f.Path, "/etc/NetworkManager/conf.d/"):
				case strings.Contains(text, "unmanaged-devices="):
					set = max(set, f.Path)
				case strings.Contains(text, "unmanaged-devices+="):
					added = f.Path
				}
			}
			if set == "" || added < set {
				t.Errorf("%s with %s: NetworkManager reads %q before %q, and forgets it", profile, network, added, set)
			}
		}
	}
}

// TestNamespaces: Calico's operator, Cilium and kube-proxy may have privileged pods also where the cluster forbids them.
func TestNamespaces(t *testing.T) {
	const file = manifests + "/" + namespacesFile
	const limits = "  kubernetes: {apiServer: {extraArgs: {admission-control-config-file: /etc/admission.yaml}}}\n"
	for more, want := range map[string]string{
		"  cni: {cilium: {}}\n": "kube-system",
		"  cni: {calico: {}}\n": "kube-system tigera-operator",
		limits:                  "kube-system",
		"  cni: {manifests: [./network.yaml]}\n" + limits: "kube-system",
		"  cni: {flannel: {}}\n":                          "",
		"  cni: {none: {}}\n" + limits:                    "",
	} {
		machines, _ := planned(t, small+more)
		var got []string
		for _, part := range strings.Split(fileOf(machines[0], file), "---") {
			if strings.Contains(part, "pod-security.kubernetes.io/enforce: privileged") {
				_, name, _ := strings.Cut(part, "name: ")
				got = append(got, strings.Fields(name)[0])
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: privileged pods are allowed in %v, want %s", more, got, want)
		}
		if want != "" && machines[0].Addons[0].File != file {
			t.Errorf("%s: the namespaces do not come first: %v", more, machines[0].Addons)
		}
	}
}
