package explain_test

import (
	"strings"
	"testing"

	"muster/internal/inspect/explain"
)

// TestIPv6Lines: a line with the IPv6 part of a pair comes from the pair's line of the spec.
func TestIPv6Lines(t *testing.T) {
	const file = "nodes/cp1/files/etc/muster/kubeadm-init.yaml"
	in := golden(t, "dual-stack")
	e, err := explain.Of(in, file, lineWith(t, in, file, "fd00:1::11"))
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(summary(in, e), "\n"); !strings.Contains(got, "spec spec.nodes[0].address = 10.1.0.11") {
		t.Errorf("the line comes from\n%s", got)
	}
}
