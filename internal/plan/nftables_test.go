package plan

import (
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
		if table := fileOf(machines[0], firewallFile); !strings.Contains(table, want) {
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
