package health

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
)

// Overview spares a rolling run the lists of all Nodes and controllers, which it would otherwise fetch at each step. Its
// size depends only on the number of incomplete workloads.
type Overview struct {
	// Nodes is the NodeDigest of all Nodes.
	Nodes string `json:"nodes"`
	// Incomplete are the ReplicaSets and StatefulSets that have fewer Ready pods than spec.replicas.
	Incomplete []Workload `json:"incomplete,omitempty"`
}

// Workload names a controller of pods.
type Workload struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
}

// NodeDigest gets the condition Ready of each Node, by the Node's UID.
func NodeDigest(ready map[string]bool) string {
	digest := sha256.New()
	for _, uid := range slices.Sorted(maps.Keys(ready)) {
		fmt.Fprintln(digest, uid, ready[uid])
	}
	return fmt.Sprintf("%x", digest.Sum(nil))
}

// readOverview returns nil if it cannot read all lists. The run then reads them itself, and reports the error.
func readOverview(ctx context.Context, a apiClient) *Overview {
	var nodes objectList[node]
	if a.checkReady(ctx) != nil || a.get(ctx, "/api/v1/nodes?resourceVersion=0", plainJSON, &nodes) != nil {
		return nil
	}
	ready := map[string]bool{}
	for _, n := range nodes.Items {
		ready[n.Metadata.UID] = n.Status.Conditions.isTrue("Ready")
	}
	overview := &Overview{Nodes: NodeDigest(ready)}
	for _, kind := range []string{"ReplicaSet", "StatefulSet"} {
		all, err := listWorkloads(ctx, a, kind)
		if err != nil {
			return nil
		}
		for _, w := range all {
			if w.Status.ReadyReplicas < w.Spec.Replicas {
				overview.Incomplete = append(overview.Incomplete, Workload{w.Metadata.Namespace, kind, w.Metadata.Name})
			}
		}
	}
	return overview
}
