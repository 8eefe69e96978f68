package spec

import (
	"strings"
	"testing"
)

// TestAdviceAboutTypes: a value of the wrong type gets the advice what to write, and the next run accepts that.
func TestAdviceAboutTypes(t *testing.T) {
	base := readBase(t)
	for _, c := range []struct{ wrong, advice, right string }{
		{"cni: none", "use cni: {none: {}}", "cni: {none: {}}"},
		{"cni: flannel", "use cni: {flannel: {version: v0.28.11}}", "cni: {flannel: {version: v0.28.11}}"},
		{"cni: weave", "use, for example, cni: {flannel: {version: v0.28.11}}; the keys here are calico, cilium, flannel, manifests, none",
			"cni: {flannel: {version: v0.28.11}}"},
		{"cni: calico", "use cni: {calico: {version: v3.32.1}}", "cni: {calico: {version: v3.32.1}}"},
		{"cni: {none: }", "use none: {}", "cni: {none: {}}"},
		{"cni: {none: true}", "use none: {}", "cni: {none: {}}"},
		{"cni: {none: false}", "remove the key", "cni: {}"},
		{"cni: {flannel: }", "use, for example, flannel: {version: v0.28.11}, or remove the key", "cni: {flannel: {version: v0.28.11}}"},
		{"check: {nginx: true}", "use, for example, nginx: {image: nginx:1.28-alpine}; the keys here are image",
			"check: {nginx: {image: nginx:1.28-alpine}}"},
		{"commands: [udevadm settle]",
			`use, for example, commands: {before: ["udevadm settle"]}; the keys here are after, before, beforeMounts`,
			`commands: {before: ["udevadm settle"]}`},
		{`system: {proxy: "http://p:3128"}`, `use, for example, proxy: {http: "http://proxy.example.com:3128", https: ` +
			`"http://proxy.example.com:3128"}; the keys here are http, https, no`,
			`system: {proxy: {http: "http://proxy.example.com:3128", https: "http://proxy.example.com:3128"}}`},
		{"system: {ntp: [a.example.com]}", "use, for example, ntp: {servers: [ntp.aliyun.com]}; the keys here are servers",
			"system: {ntp: {servers: [ntp.aliyun.com]}}"},
		{"controlPlane: {taints: }", "use, for example, taints: [{key: dedicated, value: db, effect: NoSchedule}], or " +
			"taints: [] for none", "controlPlane: {taints: []}"},
	} {
		problems := check(strings.Replace(base, "# more", c.wrong, 1))
		if len(problems) != 1 || problems[0].Instead != c.advice {
			t.Errorf("%s: got %v, want one problem with the advice %q", c.wrong, problems, c.advice)
		}
		if problems := check(strings.Replace(base, "# more", c.right, 1)); len(problems) > 0 {
			t.Errorf("%s: the advice is refused: %v", c.right, problems)
		}
	}
}

// TestAdviceAboutKeys: an unknown key gets the advice which key is meant, and never one that a rule refuses.
func TestAdviceAboutKeys(t *testing.T) {
	base := readBase(t)
	for _, c := range []struct{ old, wrong, advice string }{
		{"address: 192.168.31.128", "ip: 192.168.31.128", "did you mean address?"},
		{"name: k8s-node1,", "hostname: k8s-node1,", "did you mean name?"},
		{"nodes:", "machines:", "did you mean nodes?"},
		{"interface: ens33,", "interface: bond0, bond: {bond0: {interfaces: [ens33], parameters: {mode: active-backup}}},",
			"did you mean bonds?"},
		{"interface: ens33,", "interface: bond0, bonds: {bond0: {interfaces: [ens33], parameter: {mode: active-backup}}},",
			"did you mean parameters?"},
		{"# more", "pools: [{name: a, role: worker, count: 1}]", "did you mean maxNodes?"},
		{"# more", "pools: [{name: a, role: worker, maxNodes: 1, frobnicate: 1}]",
			"the keys here are architecture, butane, cloudConfig, commands, " +
				"containerd, crio, diskSelector, docker, files, images, joinUntil, kubernetes, " +
				"labels, maxNodes, name, packages, platform, profile, registries, role, rootSize, " +
				"system, taints, trustedCAs, units, users"},
	} {
		if problems := check(strings.Replace(base, c.old, c.wrong, 1)); len(problems) != 1 || problems[0].Instead != c.advice {
			t.Errorf("%s: got %v, want one problem with the advice %q", c.wrong, problems, c.advice)
		}
	}
}

// TestAdviceAboutPlaces: a key in the wrong place gets one advice, with the right place, where it is accepted.
func TestAdviceAboutPlaces(t *testing.T) {
	base := readBase(t)
	const version, node, network = "version: v1.34.4", "name: k8s-node1,", "gateway: 192.168.31.2"
	for _, c := range []struct{ old, wrong, advice, right string }{
		{"kubernetes: {version: v1.34.4}", "version: v1.34.4", "move it under spec.kubernetes", "kubernetes: {version: v1.34.4}"},
		{"# more", "controlPlaneEndpoint: k8s.example.com", "move it under spec.kubernetes", ""},
		{version, version + ", podSubnet: 10.128.0.0/16", "move it under spec.kubernetes.networking",
			version + ", networking: {podSubnet: 10.128.0.0/16}"},
		{version, version + ", certSANs: [k8s.example.com]", "move it under spec.kubernetes.apiServer",
			version + ", apiServer: {certSANs: [k8s.example.com]}"},
		{"# more", `sysctl: {vm.swappiness: "1"}`, "move it under spec.system", `system: {sysctl: {vm.swappiness: "1"}}`},
		{"# more", "modules: [nvme_tcp]", "move it under spec.system", "system: {modules: [nvme_tcp]}"},
		{"# more", "ntp: {servers: [a.example.com]}", "move it under spec.system", "system: {ntp: {servers: [a.example.com]}}"},
		{"# more", "timezone: UTC", "move it under spec.system", "system: {timezone: UTC}"},
		{"# more", "swap: keep", "move it under spec.system", "system: {swap: keep}"},
		{"# more", `proxy: {http: "http://proxy.example.com:3128", https: "http://proxy.example.com:3128"}`,
			"move it under spec.system", `system: {proxy: {http: "http://proxy.example.com:3128", https: ` +
				`"http://proxy.example.com:3128"}}`},
		{"# more", "proxy: {mode: iptables}", "move it under spec.kubernetes", ""},
		{"# more", "labels: {example.com/rack: a}", "move it under spec.controlPlane, spec.nodes[], spec.pools[] " +
			"or spec.worker", "worker: {labels: {example.com/rack: a}}"},
		{"# more", "taints: []", "move it under spec.controlPlane, spec.nodes[], spec.pools[] or spec.worker",
			"controlPlane: {taints: []}"},
		{"# more", `registryMirrors: ["https://mirror.example.com"]`, "move it under spec.containerd, spec.crio or spec.docker",
			`containerd: {registryMirrors: ["https://mirror.example.com"]}`},
		{"  nodes:", "nodes:", "move it under spec", "  nodes:"},
		{"metadata: {name: k8s}", "name: k8s", "move it under metadata", "metadata: {name: k8s}"},
		{node, node + " podSubnet: 10.128.0.0/16,", "a key podSubnet belongs under spec.kubernetes.networking", ""},
		{"# more", "pools: [{name: a, role: worker, maxNodes: 1, netmask: 255.255.255.0}]",
			"a key netmask belongs under spec.network", ""},
		{network, network + ", bonds: {bond1: {interfaces: [ens40], mode: 802.3ad}}", "move it under spec.network.bonds.bond1.parameters",
			network + ", bonds: {bond1: {interfaces: [ens40], parameters: {mode: 802.3ad}}}"},
	} {
		if problems := check(strings.Replace(base, c.old, c.wrong, 1)); len(problems) != 1 || problems[0].Instead != c.advice {
			t.Errorf("%s: got %v, want one problem with the advice %q", c.wrong, problems, c.advice)
		}
		if problems := check(strings.Replace(base, c.old, c.right, 1)); c.right != "" && len(problems) > 0 {
			t.Errorf("%s: the advice is refused: %v", c.right, problems)
		}
	}
}

// TestAdviceAboutOtherTools: a word of cloud-init, kubeadm, Ansible or another tool gets one advice, which is
// accepted.
func TestAdviceAboutOtherTools(t *testing.T) {
	base := readBase(t)
	const version, node, network = "version: v1.34.4", "name: k8s-node1,", "gateway: 192.168.31.2"
	strictARP := "proxy: {config: {ipvs: {strictARP: true}}}"
	extraVolumes := "patches: {ClusterConfiguration: {apiServer: {extraVolumes: [{name: audit, hostPath: /etc/audit, mountPath: " +
		"/etc/audit}]}}}"
	for _, c := range []struct{ old, wrong, advice, right string }{
		{"# more", "runcmd: [ls]", "did you mean commands.before?", "commands: {before: [ls]}"},
		{"# more", "commands: {bootcmd: [ls]}", "did you mean before?", "commands: {before: [ls]}"},
		{node, node + " preKubeadmCommands: [ls],", "did you mean commands.before?", node + " commands: {before: [ls]},"},
		{"# more", "worker: {postKubeadmCommands: [ls]}", "did you mean commands.after?", "worker: {commands: {after: [ls]}}"},
		{"# more", "write_files: [{path: /etc/a, contents: a}]", "did you mean files?", "files: [{path: /etc/a, contents: a}]"},
		{"# more", `files: [{path: /etc/a, contents: a, permissions: "0644"}]`, "did you mean mode?",
			`files: [{path: /etc/a, contents: a, mode: "0644"}]`},
		{version, version + ", apiServer: {extraVolumes: []}", "set " + extraVolumes + " under spec.kubernetes",
			version + ", " + extraVolumes},
		{version, version + ", apiServer: {timeoutForControlPlane: 5m0s}",
			"set patches: {InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 5m0s}}} under spec.kubernetes, " +
				"and before v1.31.0 patches: {ClusterConfiguration: {apiServer: {timeoutForControlPlane: 5m0s}}}",
			version + ", patches: {InitConfiguration: {timeouts: {controlPlaneComponentHealthCheck: 5m0s}}}"},
		{node, node + " kubernetes: {maxPods: 200},", "move it under spec.nodes[1].kubernetes.kubelet",
			node + " kubernetes: {kubelet: {maxPods: 200}},"},
		{node, node + " kubernetes: {runcmd: [ls]},", "use spec.nodes[1].commands.before", node + " commands: {before: [ls]},"},
		{version, version + ", kubelet: {serializeImagePulls: false}", "use config: {serializeImagePulls: ...}",
			version + ", kubelet: {config: {serializeImagePulls: false}}"},
		{version, version + ", kubelet: {clusterDomain: a.example.com}", "use kubernetes.networking.dnsDomain",
			version + ", networking: {dnsDomain: a.example.com}"},
		{version, version + ", proxy: {strictARP: true}", "set " + strictARP + " under spec.kubernetes", version + ", " + strictARP},
		{version, version + ", kubeProxy: {mode: ipvs}", "did you mean proxy?", version + ", proxy: {mode: ipvs}"},
		{version, "kubernetesVersion: v1.34.4", "did you mean version?", version},
		{"kubernetes: {version: v1.34.4}", "kube_version: v1.34.4", "did you mean kubernetes.version?", "kubernetes: {version: v1.34.4}"},
		{node, node + " kubernetesVersion: v1.34.4,", "use spec.kubernetes.version", ""},
		{version, version + ", podCIDR: 10.128.0.0/16", "did you mean networking.podSubnet?",
			version + ", networking: {podSubnet: 10.128.0.0/16}"},
		{"address: 192.168.31.130", "ansible_host: 192.168.31.130", "did you mean address?", "address: 192.168.31.130"},
		{"# more", "pools: [{name: a, role: worker, replicas: 1}]", "did you mean maxNodes?",
			"pools: [{name: a, role: worker, maxNodes: 1}]"},
		{"# more", "platform: aws", "use ec2", ""}, // three documents do not fit there, which only the renderer knows
		{"# more", "platform: VMware", "use vsphere", "platform: vsphere"},
		{"# more", "platform: qemu", "use libvirt", "platform: libvirt"},
		{"# more", "platform: baremetal", "use metal", "platform: metal"},
		{"# more", "platform: google", "use gce", ""},
		{"role: control-plane", "role: master", "use control-plane", "role: control-plane"},
		{node + " role: worker", node + " role: node", "use worker", node + " role: worker"},
		{network, network + ", bonds: {bond1: {slaves: [ens40], parameters: {mode: 802.3ad}}}", "did you mean interfaces?",
			network + ", bonds: {bond1: {interfaces: [ens40], parameters: {mode: 802.3ad}}}"},
		{network, network + ", bonds: {bond1: {interfaces: [ens40], parameters: {mode: 802.3ad}, miimon: 100}}",
			"did you mean parameters.mii-monitor-interval?",
			network + ", bonds: {bond1: {interfaces: [ens40], parameters: {mode: 802.3ad, mii-monitor-interval: 100}}}"},
		{"# more", "packages: {source: repositories, repositories: [{name: a, url: \"https://a.example.com/\", gpgKeys: [{url: " +
			"\"https://a.example.com/key\", fingerprint: DE15B14486CD377B9E876E1A234654DA9A296436}]}]}", "did you mean baseURL?", ""},
	} {
		if problems := check(strings.Replace(base, c.old, c.wrong, 1)); len(problems) != 1 || problems[0].Instead != c.advice {
			t.Errorf("%s: got %v, want one problem with the advice %q", c.wrong, problems, c.advice)
		}
		if problems := check(strings.Replace(base, c.old, c.right, 1)); c.right != "" && len(problems) > 0 {
			t.Errorf("%s: the advice is refused: %v", c.right, problems)
		}
	}
}

// TestFilesOfOtherTools: a file of another tool gets one problem, which says that it is not a cluster spec.
func TestFilesOfOtherTools(t *testing.T) {
	for text, want := range map[string]string{
		"#cloud-config\nhostname: a\nusers: [default]\nruncmd: [ls]\n": "the file has no apiVersion, kind, metadata or spec",
		"[masters]\nm1 ansible_host=192.0.2.1\n\n[workers]\nw1\n": "this is not YAML: it looks like an INI file, such as " +
			"an inventory of Ansible",
		"services: {web: {image: nginx}}\nversion: \"3\"\n": "the file has no apiVersion, kind, metadata or spec",
	} {
		const advice = "gen needs a cluster spec; run gen init for one to start from"
		if problems := check(text); len(problems) != 1 || problems[0].Message != want || problems[0].Instead != advice {
			t.Errorf("%q: got %v", text, problems)
		}
	}
}

// TestTypeThatARuleRefusesToo: a value without quotes gets the advice to add them, unless a rule would refuse the
// value in quotes too.
func TestTypeThatARuleRefusesToo(t *testing.T) {
	base := readBase(t)
	for _, c := range []struct{ old, wrong, advice string }{
		{"version: v1.34.4", "version: 1.34", "use v1.34.13"},
		{"version: v1.34.4", "version: v1.34.4, clusterName: 2027-12-31", `use "2027-12-31", in quotes`},
		{"# more", "pools: [{name: a, role: worker, maxNodes: 1, joinUntil: 2027-12-31}]",
			"use a value such as 2027-12-31T00:00:00Z, in quotes"},
		{"# more", "users: [{name: a, sudo: true}]", "use a rule such as ALL=(ALL) NOPASSWD:ALL"},
		{"# more", "users: [{name: a, passwordHash: 123456}]", "use the output of mkpasswd -m sha-512, in quotes"},
		{"# more", "files: [{path: /etc/a, contents: a, mode: 0644}]", `use "0644", in quotes`},
		{"# more", "files: [{path: /etc/a, contents: 5}]", `use "5", in quotes`},
		{"# more", "system: {sysctl: {vm.swappiness: 010}}", `use "010", in quotes`},
		{"name: k8s-node1,", "name: 1,", "use a name that starts with a letter"},
		{"profile: debian12-containerd", "profile: 12", "gen profiles lists all names; for another " +
			"OS create mine.yaml, with extends: NAME and what differs, and select it with profile: ./mine.yaml; " +
			"see docs/reference/generated/profile.md"},
		{"address: 192.168.31.128", "address: 192.168", "use an IPv4 address such as 192.168.31.130"},
	} {
		if problems := check(strings.Replace(base, c.old, c.wrong, 1)); len(problems) != 1 || problems[0].Instead != c.advice {
			t.Errorf("%s: got %v, want one problem with the advice %q", c.wrong, problems, c.advice)
		}
	}
}

// TestMergeKey: next to a merge key, the keys that it would bring are not reported as missing.
func TestMergeKey(t *testing.T) {
	problems := check(strings.Replace(readBase(t), "{name: k8s-node1, role: worker, address: 192.168.31.128}",
		"{<<: {role: control-plane, address: 192.168.31.128}, name: k8s-node1}", 1))
	if len(problems) != 1 || problems[0].Instead != "repeat the keys instead" {
		t.Errorf("got %v", problems)
	}
}

func TestSysctlTakesIntegers(t *testing.T) {
	more := "system: {sysctl: {vm.swappiness: 0, kernel.perf_event_paranoid: -1, kernel.shmmax: 18446744073692774399}}"
	if problems := check(strings.Replace(readBase(t), "# more", more, 1)); len(problems) > 0 {
		t.Error(problems)
	}
}
