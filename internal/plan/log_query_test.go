package plan

import (
	"testing"

	"muster/internal/decode"
)

// A kubelet does not start if it has the log query without its feature gate or its handler.
func TestLogQueryYieldsToTheSpec(t *testing.T) {
	const gate = "map[NodeLogQuery:true]"
	for _, c := range []struct {
		settings, query, gates string
		isShared               bool
	}{
		{"version: v1.29.15", "<nil>", "<nil>", false},
		{"version: v1.30.14", "true", gate, true},
		{"version: v1.36.1", "true", gate, true},
		{"kubelet: {config: {featureGates: {NodeSwap: true}}}", "true", "map[NodeLogQuery:true NodeSwap:true]", true},
		{"kubelet: {extraArgs: {feature-gates: NodeSwap=true}}", "true", gate, true},
		{"kubelet: {config: {enableSystemLogQuery: false}}", "false", gate, true},
		{"kubelet: {config: {enableSystemLogHandler: false}}", "false", "<nil>", false},
		{"version: v1.34.3, kubelet: {config: {featureGates: {NodeLogQuery: false}}}", "false", "map[NodeLogQuery:false]", false},
		{"version: v1.34.3, kubelet: {extraArgs: {feature-gates: NodeLogQuery=false}}", "false", "<nil>", false},
		{"version: v1.34.3, kubelet: {extraArgs: {feature-gates: AllBeta=false}}", "false", "<nil>", false},
		{"patches: {KubeletConfiguration: {enableSystemLogQuery: false}}", "false", gate, false},
		{"patches: {KubeletConfiguration: {enableSystemLogHandler: false}}", "<nil>", "<nil>", false},
		{"patches: {KubeletConfiguration: {featureGates: null}}", "<nil>", "<nil>", false},
	} {
		m := planeWithSettings(t, c.settings)
		query, gates := plannedKubelet(t, m, "enableSystemLogQuery"), plannedKubelet(t, m, "featureGates")
		isShared := decode.Inside(objectsOf(t, m, InitFile)["KubeletConfiguration"], "enableSystemLogQuery") == true
		if query != c.query || gates != c.gates || isShared != c.isShared {
			t.Errorf("with %s, the query is %s, the gates are %s, and the cluster enables it: %t", c.settings, query, gates, isShared)
		}
	}
}
