package plan

import (
	"slices"
	"testing"
)

func TestWhoDetectsItsNodeIP(t *testing.T) {
	const (
		dualStack = `networking: {podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/12,fd00:10:96::/108"}`
		external  = "kubelet: {extraArgs: {cloud-provider: external}}"
	)
	for settings, detects := range map[string]bool{"": true, dualStack: true, external: true, dualStack + ", " + external: false} {
		machines, problems := planned(t, small+"    - {name: w1, role: worker}\n  pools: [{name: burst, role: worker, maxNodes: 1}]\n"+
			"  kubernetes: {"+settings+"}\n")
		if len(machines) != 3 {
			t.Fatalf("%s: %v", settings, problems)
		}
		for i, want := range []bool{false, detects, detects} {
			if slices.Contains(stepsOf(t, machines[i]), "bootstrap_node-ip") != want {
				t.Errorf("%s: %s should detect its node-ip: %t", settings, machines[i].Config.Name, want)
			}
		}
	}
}

func TestWhoLooksForRemovedAccess(t *testing.T) {
	const users = "  users: [{name: ops}]\n"
	for settings, looks := range map[string]bool{"": false, users: true, users + "  kubernetes: {dryRun: true}\n": false} {
		machines, problems := planned(t, small+settings)
		if len(machines) != 1 {
			t.Fatalf("%s: %v", settings, problems)
		}
		steps := stepsOf(t, machines[0])
		if slices.Contains(steps, "prepare_access") != looks || slices.Contains(steps, "bootstrap_access") != looks {
			t.Errorf("%s: the steps are %s", settings, steps)
		}
	}
}
