package health

import (
	"strings"
	"testing"
)

// The messages are those of real kubelets.
func TestNotReadyNodeHasItsReason(t *testing.T) {
	const (
		notReady = `"True", lastTransitionTime: 902s => "False", lastTransitionTime: 902s, message: `
		noCNI    = "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady " +
			"message:Network plugin returns error: cni plugin not initialized"
		down = notReady + `"container runtime is down"`
	)
	for _, c := range []struct {
		edits      string
		fault      NodeFault
		says       string
		offersLogs bool
	}{
		{down, FaultRuntime, "NotReady: container runtime is down; no pod can start there", true},
		{notReady + `"[container runtime is down, ` + noCNI + `]"`, FaultRuntime, "no pod can start there", true},
		{notReady + `"PLEG is not healthy: pleg was last seen active too long ago"`, FaultRuntime, "PLEG is not healthy", true},
		{notReady + `"` + noCNI + `"`, FaultCNI, "its CNI plugin is not ready: Network plugin returns error: cni plugin not", true},
		{notReady + `"node is shutting down"`, FaultOther, "NotReady: node is shutting down; see", true},
		{notReady + `"[container runtime status check may not have completed yet, PLEG is not healthy: pleg has yet to be successful]"`,
			FaultOther, "may not have completed yet", true},
		{down + " | Other => DiskPressure", FaultRuntime, "also DiskPressure", true},
		{`"True", lastTransitionTime: 902s => Unknown`, FaultSilent, "NotReady: its kubelet is silent; power it on", false},
		{down + " | 49s => 51s", FaultSilent, "its kubelet is silent", false},
	} {
		for _, hasQuery := range []bool{true, false} {
			found := Check(t.Context(), planeWith(t, "cp1", c.edits), CheckOptions{LogQuery: hasQuery}).Cluster
			if len(found) != 1 || found[0].Fault != c.fault || !strings.Contains(found[0].Text, c.says) {
				t.Fatalf("%s: %+v", c.edits, found)
			}
			if strings.Contains(found[0].Text, "`gen logs w1`") != (c.offersLogs && hasQuery) {
				t.Errorf("with the log query %t: %s", hasQuery, found[0])
			}
		}
	}
}
