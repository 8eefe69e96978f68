package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"muster/profiles"
)

// stepsOf returns the steps in a machine's script.
func stepsOf(t *testing.T, m Machine) []string {
	t.Helper()
	_, list, _ := strings.Cut(contentsOf(t, m, m.Profile.Paths.Scripts.V+"/muster.sh"), "\nSTEPS=(")
	list, _, found := strings.Cut(list, ")")
	if !found {
		t.Fatalf("the script of %s has no list of steps", m.Config.Name)
	}
	return strings.Fields(list)
}

// TestConditionsOfSteps: each setting adds and removes its own steps, on the machines that it is for.
func TestConditionsOfSteps(t *testing.T) {
	const (
		always = "prepare_modules prepare_sysctl prepare_time prepare_clock prepare_runtime-containerd " +
			"prepare_kubelet bootstrap_finish verify_done"
		both = "prepare_record prepare_swap prepare_selinux prepare_firewall prepare_packages-apt prepare_root-disk " +
			"prepare_firewall-rules prepare_firewall-table bootstrap_address bootstrap_boot-digest"
		plane = "bootstrap_control-plane bootstrap_dns-probe bootstrap_token-cleanup bootstrap_cni bootstrap_kubeconfig " +
			"verify_dns verify_nodes prepare_kubeadm-images prepare_manifest-images"
		worker = "prepare_pull-ahead bootstrap_worker verify_kubelet"
	)
	plain := func(*profiles.Profile) {}
	for _, row := range []struct {
		more string
		// The differences from the steps above, with + or -: on both machines, on the control plane, and on the
		// worker.
		both, plane, worker string
		change              func(*profiles.Profile)
	}{
		{"", "", "", "", plain},
		{"system: {swap: keep}", "-prepare_swap", "", "", plain},
		{"system: {selinux: enforcing}", "", "", "", plain},
		{"system: {selinux: permissive}", "", "", "", plain},
		{"", "-prepare_selinux", "", "", func(p *profiles.Profile) { p.Defaults.SELinux.V, p.Defaults.SELinux.Set = "", false }},
		{"system: {firewall: keep}", "-prepare_firewall -prepare_firewall-rules -prepare_firewall-table", "", "", plain},
		{"system: {firewall: disabled}", "-prepare_firewall-table", "", "", plain},
		{"system: {firewall: ports}", "-prepare_firewall -prepare_firewall-rules +prepare_firewall-ports +prepare_ssh-ports", "", "",
			func(p *profiles.Profile) { p.Firewall.Manager.V = "firewalld" }},
		{"system: {kernelArguments: [nosmt]}\n  architecture: arm64", "+prepare_raspberry-pi +prepare_kernel-arguments", "", "", plain},
		{"system: {offload: [{interfaces: [eth0], features: {tx: false}}]}", "+prepare_offload", "", "", plain},
		{"system: {mounts: [{path: /srv, device: /dev/sdb, fsType: xfs}]}", "+prepare_mounts", "", "", plain},
		{"packages: {preinstalled: true}", "-prepare_packages-apt +prepare_preinstalled", "", "", plain},
		{"", "-prepare_packages-apt +prepare_packages-yum", "", "", func(p *profiles.Profile) { p.Packages.Manager.V = "yum" }},
		{"", "-prepare_runtime-containerd +prepare_runtime-docker +prepare_docker-layers", "", "",
			func(p *profiles.Profile) { p.Runtime.Name.V = "docker" }},
		{"profile: flatcar-containerd",
			"-prepare_packages-apt -prepare_root-disk -prepare_firewall -prepare_firewall-rules +prepare_binaries", "", "", plain},
		{"profile: flatcar-containerd\n  packages: {preinstalled: true}",
			"-prepare_packages-apt -prepare_root-disk -prepare_firewall -prepare_firewall-rules +prepare_preinstalled", "", "", plain},
		{"images: {preload: [{path: /opt/a.tar, sha256: \"0\"}]}", "+prepare_images",
			"-prepare_kubeadm-images -prepare_manifest-images", "-prepare_pull-ahead", plain},
		{"platform: ec2\n  rendezvous: {delivery: media}", "-prepare_record -bootstrap_boot-digest",
			"+prepare_rendezvous", "-prepare_pull-ahead", plain},
		{"platform: vsphere", "+bootstrap_guestinfo", "", "", plain},
		{"platform: vsphere\n  profile: flatcar-containerd",
			"-prepare_packages-apt -prepare_root-disk -prepare_firewall -prepare_firewall-rules +prepare_binaries", "", "", plain},
		{"packages: {preinstalled: true, extra: [a]}",
			"-prepare_packages-apt +prepare_preinstalled +prepare_preinstalled-apt", "", "", plain},
		{"files: [{path: /opt/a, source: \"http://files.example.com/a\", sha256: \"0\"}]", "+prepare_downloads +prepare_downloads-read",
			"", "", plain},
		{"packages: {extra: [a=1]}", "+prepare_holds-apt", "", "", plain},
		{"files: [{path: /opt/a, source: ./a}]", "", "", "", plain},
		{"files: [{path: /etc/patches/corednsdeployment.yaml, source: ./a}]", "+prepare_readers", "-bootstrap_dns-probe", "", plain},
		{"units: [{name: fstrim.timer, enabled: true}]", "+prepare_units", "", "", plain},
		{"units: [{name: fstrim.timer, enabled: false}]", "+prepare_units-off", "", "", plain},
		{"units: [{name: fstrim.timer, enabled: false}]\n  packages: {preinstalled: true}",
			"-prepare_packages-apt +prepare_preinstalled", "", "", plain},
		{"units: [{name: fstrim.timer, mask: true}]", "", "", "", plain},
		{"units: [{name: a.service, enabled: false, contents: \"[Install]\"}]", "", "", "", plain},
		{"units: [{name: a.service, enabled: true, contents: \"[Install]\"}]", "", "", "", plain},
		{"units: [{name: fstrim.timer, enabled: true}]\n  profile: flatcar-containerd",
			"-prepare_packages-apt -prepare_root-disk -prepare_firewall -prepare_firewall-rules +prepare_binaries", "", "", plain},
		{"commands: {before: [\"true\"]}", "+prepare_commands-before", "", "", plain},
		{"commands: {after: [\"true\"]}", "+bootstrap_commands-after", "", "", plain},
		{"packages: {extra: [\"@development\"]}", "+prepare_commands-before", "", "", plain},
		{"controlPlane: {labels: {node-role.kubernetes.io/edge: \"\"}}", "", "+bootstrap_commands-after", "", plain},
		{"rendezvous: {delivery: media}", "", "+prepare_rendezvous", "", plain},
		{"rendezvous: {delivery: url, url: \"https://files.example.com/r\", sha256: \"0\"}", "", "+prepare_rendezvous", "", plain},
		{"cni: {none: {}}", "", "-bootstrap_cni -prepare_manifest-images", "", plain},
		{"cni: {cilium: {}}", "", "-bootstrap_cni -prepare_manifest-images +bootstrap_network-charts +prepare_chart-images", "", plain},
		{"check: {nginx: {image: \"nginx:1.28\"}}", "", "+verify_nginx", "", plain},
		{"kubernetes: {dryRun: true}\n  check: {nginx: {image: \"nginx:1.28\"}}\n  rendezvous: {delivery: media}",
			"-prepare_record -bootstrap_address -bootstrap_boot-digest",
			"+bootstrap_dry-run -bootstrap_control-plane -bootstrap_token-cleanup -bootstrap_cni -bootstrap_kubeconfig " +
				"-bootstrap_dns-probe -verify_dns -verify_nodes -prepare_kubeadm-images -prepare_manifest-images",
			"-prepare_pull-ahead -bootstrap_worker -verify_kubelet", plain},
	} {
		text := strings.Replace(small, "  profile: debian12-containerd\n", "", 1) +
			"    - {name: w1, role: worker, address: 10.0.0.2}\n  " + row.more + "\n"
		if !strings.Contains(row.more, "profile: ") {
			text += "  profile: debian12-containerd\n"
		}
		machines, problems := planned(t, text, row.change)
		if len(problems) > strings.Count(row.more, "firewall: keep") { // keep has a notice
			t.Fatalf("%s: problems are %v", row.more, problems)
		}
		for i, want := range [][]string{stepsWith(always, both, plane, row.both, row.plane),
			stepsWith(always, both, worker, row.both, row.worker)} {
			if got := slices.Sorted(slices.Values(stepsOf(t, machines[i]))); !slices.Equal(got, want) {
				t.Errorf("%q: the steps of %s are\n%s, want\n%s", row.more, machines[i].Config.Name, got, want)
			}
		}
	}
}

// stepsWith merges lists of steps, and sorts them. A step with a minus is removed.
func stepsWith(lists ...string) []string {
	steps := map[string]bool{}
	for _, step := range strings.Fields(strings.Join(lists, " ")) {
		steps[strings.TrimLeft(step, "+-")] = !strings.HasPrefix(step, "-")
	}
	var out []string
	for step, there := range steps {
		if there {
			out = append(out, step)
		}
	}
	slices.Sort(out)
	return out
}

// TestOrderOfSteps: modules and units that a package may bring are loaded and enabled after the packages are
// installed.
func TestOrderOfSteps(t *testing.T) {
	machines, _ := planned(t, small+"  system: {modules: [zfs]}\n  packages: {extra: [zfs-dkms]}\n  units: [{name: zfs.target, "+
		"enabled: true}]\n")
	steps := stepsOf(t, machines[0])
	for _, step := range []string{"prepare_modules", "prepare_sysctl", "prepare_units"} {
		if slices.Index(steps, step) < slices.Index(steps, "prepare_packages-apt") {
			t.Errorf("%s comes before the packages: %s", step, steps)
		}
	}
}

// TestDryRunOnOneMachine: only the first control plane runs kubeadm init --dry-run.
func TestDryRunOnOneMachine(t *testing.T) {
	machines, _ := planned(t, small+"    - {name: cp2, role: control-plane, address: 10.0.0.2}\n  kubernetes: {dryRun: true}\n")
	for i, want := range []bool{true, false} {
		if got := slices.Contains(stepsOf(t, machines[i]), "bootstrap_dry-run"); got != want {
			t.Errorf("%s runs kubeadm init --dry-run: %v, want %v", machines[i].Config.Name, got, want)
		}
	}
}

// A preinstalled image is asked for what the spec needs, and workers pull the images that they run.
func TestProgramsAndPulls(t *testing.T) {
	machines, problems := planned(t, small+`    - {name: w1, role: worker, address: 10.0.0.2}
  kubernetes: {version: v1.35.12, virtualIP: 10.0.0.9, imageRepository: mirror.example.com}
  packages: {preinstalled: true}
  system: {firewall: ports}
`, func(*profiles.Profile) {})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for i, wants := range [][]string{
		{"\nPROGRAMS=(keepalived nft)\n"},
		{"\nPROGRAMS=(nft)\n",
			"\nNEEDED_IMAGES=(mirror.example.com/pause:3.10.1 mirror.example.com/kube-proxy:v1.35.12 " +
				"mirror.example.com/coredns:v1.13.1)\n"},
	} {
		for _, want := range wants {
			if got := contentsOf(t, machines[i], ConfFile); !strings.Contains(got, want) {
				t.Errorf("%s has no %q:\n%s", machines[i].Config.Name, want, got)
			}
		}
	}
}

// Images are pulled during the packages' step only if no later step can change where they come from, or where they are stored.
func TestEarlyPulls(t *testing.T) {
	const apiServer, proxy = "registry.k8s.io/kube-apiserver:", "registry.k8s.io/kube-proxy:"
	for settings, early := range map[string]bool{
		"":                                   true,
		"packages: {extra: [htop]}":          true,
		"commands: {after: [date]}":          true,
		"commands: {before: [date]}":         false,
		"commands: {beforeMounts: [date]}":   false,
		"packages: {upgrade: true}":          false,
		"packages: {preinstalled: true}":     false,
		"system: {kernelArguments: [quiet]}": false,
		"system: {mounts: [{path: /var/lib/containerd, device: /dev/disk/by-id/virtio-a, type: ext4}]}": false,
	} {
		machines, problems := planned(t, small+"    - {name: w1, role: worker, address: 10.0.0.2}\n  "+settings+"\n",
			func(*profiles.Profile) {})
		if len(machines) != 2 {
			t.Fatalf("{%s}: %v", settings, problems)
		}
		for i, image := range []string{apiServer, proxy} {
			_, list, _ := strings.Cut(contentsOf(t, machines[i], ConfFile), "\nEARLY_IMAGES=(")
			list, _, _ = strings.Cut(list, ")")
			if strings.Contains(list, image) != early || (list != "") != early {
				t.Errorf("with {%s}, %s pulls %q early", settings, machines[i].Config.Name, list)
			}
		}
	}
}

func TestImagesOfCalicosOperator(t *testing.T) {
	const chart = `chart: "oci://registry.example.com/tigera-operator:%s"`
	for settings, want := range map[string]string{
		"":                            "quay.io/calico/cni:v3.32.1 quay.io/calico/node:v3.32.1 quay.io/calico/typha:v3.32.1",
		fmt.Sprintf(chart, "v3.30.4"): "quay.io/calico/cni:v3.30.4 quay.io/calico/node:v3.30.4 quay.io/calico/typha:v3.30.4",
		fmt.Sprintf(chart, "v3.30.3"): "docker.io/calico/cni:v3.30.3 docker.io/calico/node:v3.30.3 docker.io/calico/typha:v3.30.3",
		fmt.Sprintf(chart, "v3.99.0"): "",
		"values: {installation: {registry: registry.example.com/}}": "",
		"values: {tigeraOperator: {version: v1.42.4}}":              "",
	} {
		machines, _ := planned(t, small+"  cni: {calico: {"+settings+"}}\n", func(*profiles.Profile) {})
		_, line, _ := strings.Cut(contentsOf(t, machines[0], ConfFile), "\nOPERATOR_IMAGES=(")
		if got, _, _ := strings.Cut(line, ")"); got != want {
			t.Errorf("{%s} gives the images %q, want %q", settings, got, want)
		}
	}
}

func TestOwnTagOfCoreDNSIsNotInWorkers(t *testing.T) {
	machines, problems := planned(t, small+`    - {name: w1, role: worker, address: 10.0.0.2}
  kubernetes: {version: v1.35.12, patches: {ClusterConfiguration: {dns: {imageTag: v1.14.0}}}}
`, func(*profiles.Profile) {})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if got := contentsOf(t, machines[1], ConfFile); !strings.Contains(got, "/kube-proxy:v1.35.12)\n") {
		t.Errorf("the worker's images do not end with kube-proxy:\n%s", got)
	}
}
