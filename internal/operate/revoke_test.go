package operate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/rendezvous"
	"muster/internal/spec"
)

// withPools returns a spec with cp1 and two pools.
func withPools(t *testing.T) *spec.Cluster {
	path := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(path, []byte(`apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  pools: [{name: burst, role: worker, maxNodes: 3}, {name: gpu, role: worker, maxNodes: 3}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}]
`), 0o600); err != nil {
		t.Fatal(err)
	}
	var problems problem.List
	result, err := generate.ReadSpec(path, &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	return result.Cluster
}

// TestUnknownNamesAreRefused: gen accepts only names that the spec or the rendezvous knows, so that a typing error does not look
// like a revocation.
func TestUnknownNamesAreRefused(t *testing.T) {
	cluster := withPools(t)
	report := rendezvous.StatusReport{
		Nodes: []rendezvous.Node{{Name: "cp1"}, {Name: "w9"}, {Name: "burst-1", Pool: "burst"}, {Name: "gpu", Pool: "gpu"}},
		Pools: []rendezvous.PoolRecord{{Name: "burst"}, {Name: "gpu"}, {Name: "spot"}},
	}
	for argument, want := range map[string]string{
		"cp1": "node cp1", "burst": "pool burst", "burst-1": "node burst-1",
		"w9": "node w9", "spot": "pool spot", // gone from the spec
		"nodes/w7": "node w7", "pools/w7": "pool w7", // gone before anybody came
		"w8":  "a node or pool w8, did you mean w9?",
		"gpu": "use nodes/gpu or pools/gpu",
	} {
		meant, err := resolveNodeOrPool(argument, cluster, report)
		if (err != nil && !strings.Contains(err.Error(), want)) || (err == nil && meant.String() != want) {
			t.Errorf("%s: %v, %v, want %s", argument, meant, err, want)
		}
		if is := meant.IsControlPlane(cluster); is != (argument == "cp1") {
			t.Errorf("%s is a control plane of the spec: %v", argument, is)
		}
	}
}
