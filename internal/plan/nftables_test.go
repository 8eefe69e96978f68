package plan

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestTableComesAfterIPVS: ipvs takes the packets for services at priority 99 of the hook input, so the table must not
// drop them before.
func TestTableComesAfterIPVS(t *testing.T) {
	for mode, want := range map[string]string{"iptables": "hook input priority 10;", "ipvs": "hook input priority 110;"} {
		machines, _ := planned(t, small+"  kubernetes: {proxy: {mode: "+mode+"}}\n  system: {firewall: ports}\n")
		if table := fileOf(machines[0], NftablesFile); !strings.Contains(table, want) {
			t.Errorf("%s: there is no %q in\n%s", mode, want, table)
		}
	}
}

// TestKubeletNeedsTheTable: the kubelet does not start while the table has failed to load, and says so.
func TestKubeletNeedsTheTable(t *testing.T) {
	machines, _ := planned(t, small+"  system: {firewall: ports}\n")
	var command string
	for _, u := range machines[0].Config.Units {
		for _, d := range u.DropIns {
			found := regexp.MustCompile(`(?s)After=muster-firewall.service\n.*ExecStartPre=(.*)`).FindStringSubmatch(d.Contents)
			if u.Name == "kubelet.service" && found != nil {
				command = found[1]
			}
		}
	}
	for isFailed, want := range map[string]string{"true": "muster-firewall.service has failed\n", "false": ""} {
		folder := t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, "systemctl"), []byte("#!/bin/sh\n"+isFailed+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		shell := exec.Command("/bin/sh", "-c", command)
		shell.Env = []string{"PATH=" + folder}
		if out, err := shell.Output(); string(out) != want || (err == nil) != (want == "") {
			t.Errorf("%s: %q (%v)", command, out, err)
		}
	}
}

// nftables.service deletes every table, unless the user has masked it.
func TestTableReturnsAfterNftablesService(t *testing.T) {
	const dropIn = "/etc/systemd/system/nftables.service.d/20-muster-firewall.conf"
	for settings, want := range map[string]int{
		"": 3,
		"  units: [{name: nftables.service, mask: true}]\n": 0,
		"  system: {firewall: disabled}\n":                  0,
	} {
		machines, _ := planned(t, small+settings)
		reloads := 0
		for _, f := range machines[0].AllFiles() {
			if f.Path == dropIn {
				reloads = strings.Count(string(f.Contents), "reload-or-try-restart muster-firewall.service")
			}
		}
		if reloads != want {
			t.Errorf("%q: the table is reloaded at %d moments, want %d", settings, reloads, want)
		}
	}
}

// The table opens the pod subnet and Envoy's mark only where the CNI plugin needs them.
func TestTableFollowsTheCNIPlugin(t *testing.T) {
	const firewall = "  system: {firewall: ports, firewallTrusted: [10.0.0.0/24], firewallFrom: [203.0.113.0/24]}\n"
	const subnets = "networking: {podSubnet: 10.244.0.0/16, serviceSubnet: 10.96.0.0/12}"
	for _, c := range []struct {
		cni, mode            string
		dropsPods, hasMarked bool
	}{
		{"flannel: {}", "iptables", true, false},
		{"calico: {}", "iptables", true, false},
		{"calico: {}", "none", false, false},
		{"calico: {values: {installation: {calicoNetwork: {linuxDataplane: BPF}}}}", "iptables", false, false},
		{"cilium: {}", "iptables", true, true},
		{"cilium: {}", "none", false, true},
		{"cilium: {values: {kubeProxyReplacement: true}}", "iptables", false, true},
	} {
		machines, _ := planned(t, small+firewall+"  cni: {"+c.cni+"}\n  kubernetes: {proxy: {mode: "+c.mode+"}, "+subnets+"}\n")
		table := fileOf(machines[0], NftablesFile)
		for rule, want := range map[string]bool{
			"ip daddr 10.244.0.0/16 drop": c.dropsPods, "ip daddr 10.96.0.0/12 drop": true, "meta mark": c.hasMarked,
		} {
			if strings.Contains(table, rule) != want {
				t.Errorf("%s with proxy mode %s: the table has %q: %t", c.cni, c.mode, rule, !want)
			}
		}
	}
}

func TestFirewalldWithEnvoy(t *testing.T) {
	const ingress = "  cni: {cilium: {values: {ingressController: {enabled: true}}}}\n  kubernetes: {proxy: {mode: none}}\n"
	for _, c := range []struct {
		profile, ports string
		wantNotice     bool
	}{
		{"el9-containerd", "[]", true}, {"el9-containerd", "[443/tcp]", false}, {"debian12-containerd", "[]", false},
	} {
		text := strings.Replace(small, "debian12-containerd", c.profile, 1)
		_, problems := planned(t, text+ingress+"  system: {firewall: ports, firewallPorts: "+c.ports+"}\n")
		if strings.Contains(fmt.Sprint(problems), "notice: spec.cni.cilium.values.ingressController.enabled") != c.wantNotice {
			t.Errorf("%s with the ports %s: %v", c.profile, c.ports, problems)
		}
	}
}
