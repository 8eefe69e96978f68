package project

import (
	"testing"

	"muster/internal/plan"
	"muster/internal/spec"
)

// Specs store digests of these texts.
func TestConsentEncodingIsStable(t *testing.T) {
	cluster := &spec.Cluster{}
	cluster.Metadata.Name.V = "k8s"
	cluster.Spec.SecretsFingerprint.V = "3f9a"
	mounts := plan.BreakingChange{Message: "any", Setting: "system.mounts", Machines: "role:worker", Was: "a", Is: "b"}
	for want, c := range map[string]consent{
		`"k8s" "3f9a" "cni" "a" "b"`:                             {change: plan.BreakingChange{Setting: "cni", Was: "a", Is: "b"}},
		`"k8s" "3f9a" "system.mounts of role:worker" "a" "b"`:    {change: mounts},
		`"k8s" "3f9a" "system.mounts of role:worker" "aOLD" "b"`: {change: mounts, oldFiles: "OLD"},
		`"k8s" "3f9a" "" "OLD" "NEW"`:                            {oldFiles: "OLD", newFiles: "NEW"},
	} {
		c.cluster = cluster
		if got := c.encode(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
