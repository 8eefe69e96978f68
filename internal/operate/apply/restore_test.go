package apply

import (
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/operate/apply/change"
	"muster/internal/rendezvous/backup"
	"muster/test/support/fake"
)

// The first boot of a restore enables the add-ons that the spec has, and gen apply knows all that it leaves on the
// machine.
func TestMachineOfARestore(t *testing.T) {
	const head = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}]
  kubernetes: {version: v1.34.3, patches: `
	for patches, want := range map[string]string{
		"{}": "dns proxy",
		"{ClusterConfiguration: {dns: {disabled: true}}}":       "proxy",
		"{InitConfiguration: {skipPhases: [addon/kube-proxy]}}": "dns",
		"{InitConfiguration: {skipPhases: [addon]}}":            "",
	} {
		t.Run(patches, func(t *testing.T) {
			t.Parallel()
			text := []byte(head + patches + "}\n")
			options := generate.ForTests()
			options.Restore = &backup.RestoreMarker{SHA256: "0", Size: 1}
			restoring, err := generate.From(generate.Source{Name: "cluster.yaml", Text: text}, options, new(problem.List))
			must(t, err)
			w, err := change.NewDesiredState(restoring.Machines[0], restoring.Input)
			must(t, err)
			says(t, strings.Join(w.Conf.List("KUBEADM_ADDONS"), " "), "^"+want+"$")
			says(t, string(w.Files["/usr/local/lib/muster/muster.sh"].Contents), "bootstrap_restored")

			ordinary, err := fake.Planned("cluster.yaml", text)
			must(t, err)
			says(t, newFake(t, restoring).apply(t.Context(), Config{Spec: ordinary}), "warning: the cluster has no record",
				"!not applied", succeeds)
		})
	}
}
