//go:build e2e

package e2e

import (
	"strings"
	"testing"
)

// Machines get labels that their kubelets may not set. The second worker comes into the spec when the control plane runs already.
func TestDebian12_Labels(t *testing.T) {
	spec := readSpec(t, debian)
	const second = "    - {name: k8s-node2, role: worker, address: 10.77.0.129, aliases: [node2]}\n"
	c := clusterOf(t, strings.NewReplacer(second, "",
		"name: k8s-master, ", "name: k8s-master, labels: {topology.kubernetes.io/rack: r1}, ",
		"name: k8s-node1, ", "name: k8s-node1, labels: {node-role.kubernetes.io/storage: \"\", topology.kubernetes.io/rack: r1}, ",
	).Replace(spec))
	c.boot(three[:2]...)
	c.ready(three[:2]...)
	c.edit("  nodes:\n", "  nodes:\n"+strings.Replace(second, "role:", "labels: {topology.kubernetes.io/rack: r2}, role:", 1))
	c.boot(three[2])
	c.ready(three...)
	const want = "k8s-master r1\nk8s-node1 r1\nk8s-node2 r2\n"
	got := c.mustKubectl("get", "nodes", "-o",
		`jsonpath={range .items[*]}{.metadata.name} {.metadata.labels.topology\.kubernetes\.io/rack}{"\n"}{end}`)
	if got != want {
		t.Errorf("the racks are\n%s, want\n%s", got, want)
	}
	if storage := c.mustKubectl("get", "nodes", "-l", "node-role.kubernetes.io/storage", "-o", "name"); storage != "node/k8s-node1\n" {
		t.Errorf("the role storage is of %q", storage)
	}
}
