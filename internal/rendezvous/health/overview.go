package health

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
)

// Overview is a compact summary of the cluster's Nodes and workloads. A rolling update fetches it at each step,
// instead of listing all Nodes and controllers. Its size depends only on the number of incomplete workloads. A watch
// would not help, because the API server's cache keeps changes for less time than a reboot takes.
type Overview struct {
	// Nodes is the NodeReadinessDigest of all Nodes.
	Nodes string `json:"nodes"`
	// Incomplete lists the ReplicaSets and StatefulSets that have fewer Ready pods than spec.replicas.
	Incomplete []Workload `json:"incomplete,omitempty"`
}

// Workload identifies a pod controller, such as a ReplicaSet.
type Workload struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
}

// NodeReadinessDigest returns a hash of all Nodes' readiness. ready maps each Node's UID to its Ready condition.
func NodeReadinessDigest(ready map[string]bool) string {
	digest := sha256.New()
	for _, uid := range slices.Sorted(maps.Keys(ready)) {
		fmt.Fprintln(digest, uid, ready[uid])
	}
	return fmt.Sprintf("%x", digest.Sum(nil))
}

// readOverview builds the Overview, or returns nil if any list cannot be read. gen then reads the lists itself, and
// reports the error.
func readOverview(ctx context.Context, a apiClient) *Overview {
	var nodes objectList[node]
	if a.checkReady(ctx) != nil || a.get(ctx, "/api/v1/nodes?resourceVersion=0", plainJSON, &nodes) != nil {
		return nil
	}
	ready := map[string]bool{}
	for _, n := range nodes.Items {
		ready[n.Metadata.UID] = n.Status.Conditions.isTrue("Ready")
	}
	overview := &Overview{Nodes: NodeReadinessDigest(ready)}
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
