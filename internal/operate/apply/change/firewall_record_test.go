package change_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/test/released"
	"muster/test/support/fake"
)

func plannedMachines(t *testing.T, specFile string) []plan.Machine {
	t.Helper()
	text, err := os.ReadFile(specFile)
	if err != nil {
		t.Fatal(err)
	}
	result, err := fake.Planned(specFile, text)
	if err != nil {
		t.Fatal(err)
	}
	return result.Machines
}

// The same spec gives today's plan, and the table of a release. Earlier releases had no port filter and no metadata
// block, and one accepted VRRP from any source.
func TestFirewallFactsOfReleasedTables(t *testing.T) {
	t.Parallel()
	root := released.Unpack(t)
	folders, _ := filepath.Glob(root + "/*/*/out/nodes") // the pattern is valid
	allowLists := 0
	for _, folder := range folders {
		if tables, _ := filepath.Glob(folder + "/*/files" + plan.NftablesFile); len(tables) == 0 { // the pattern is valid
			continue
		}
		isLastRelease, _ := filepath.Match(root+"/d46729b0/*/*/*", folder) // the pattern is valid
		for _, m := range plannedMachines(t, filepath.Join(folder, "../../cluster.yaml")) {
			file := filepath.Join(folder, "..", m.Folder(), "files", plan.NftablesFile)
			table, err := os.ReadFile(file)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				t.Fatal(err)
			}
			got, want := change.InferFirewallFacts(string(table)), m.Firewall
			if !isLastRelease {
				want.FiltersClusterPorts = got.FiltersClusterPorts
				want.BlocksMetadataService = got.BlocksMetadataService
				got.TunnelPorts = slices.DeleteFunc(got.TunnelPorts, func(port string) bool { return port == "112" })
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s (-planned +inferred):\n%s", file, diff)
			}
			if got.DropsUnlistedPorts {
				allowLists++
			}
		}
	}
	if allowLists < 4 {
		t.Errorf("only %d tables have firewall: ports", allowLists)
	}
}

// A machine on EC2 has no record at first, so its facts come from a table of today.
func TestFirewallFactsMatchTheTableAndTheRecord(t *testing.T) {
	t.Parallel()
	for _, system := range []string{"{}", "{firewall: disabled}", "{podMetadataAccess: blocked}",
		"{firewall: ports, firewallPorts: [53/udp, 100-200/udp, 80/tcp]}",
		"{firewall: ports, firewallTrusted: [10.0.0.0/24], firewallFrom: [203.0.113.0/24], firewallPorts: [53/udp]}"} {
		for _, profile := range []string{"debian12-containerd", "el9-containerd"} {
			result, err := fake.Planned("cluster.yaml", []byte(`{apiVersion: muster/v1, kind: Cluster, metadata: {name: k8s}, spec: {
  profile: `+profile+`, system: `+system+`, kubernetes: {version: v1.37.3, virtualIP: 10.0.0.100},
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.11}, {name: cp2, role: control-plane, address: 10.0.0.12},
    {name: cp3, role: control-plane, address: 10.0.0.13}]}}`))
			if err != nil {
				t.Fatal(err)
			}
			m := result.Machines[0]
			table := ""
			for _, f := range m.Config.Files {
				if f.Path == plan.NftablesFile {
					table = string(f.Contents)
				}
			}
			recorded := plan.ParseFirewallFacts(m.Facts(result.Cluster)[plan.FirewallFactsKey])
			if diff := cmp.Diff(m.Firewall, change.InferFirewallFacts(table)) + cmp.Diff(m.Firewall, recorded); diff != "" {
				t.Errorf("%s with %s (-planned +read):\n%s", profile, system, diff)
			}
		}
	}
}
