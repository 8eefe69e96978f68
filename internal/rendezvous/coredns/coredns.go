// Package coredns spreads the CoreDNS pods over at least two nodes. All pods are scheduled on the first node that
// becomes Ready, and Kubernetes never rebalances them. kubeadm's Deployment prefers different nodes, so evicting one
// pod is enough. Start reading at InspectPlacement and Spreader.
//
// A required anti-affinity would leave a pod Pending on a single node and in drains, and kubeadm upgrade would remove
// it. A first-boot step cannot evict the pod, because a pool's machine has no right to.
package coredns

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
)

const podsPath = "/api/v1/namespaces/kube-system/pods"

// GetFunc sends a GET request to the Kubernetes API, and decodes the response.
type GetFunc func(ctx context.Context, path string, into any) error

// Placement describes how the CoreDNS pods are distributed over the nodes.
type Placement struct {
	// Spread is true if the pods run on more than one node. Ready is true if the pods are spread and all are Ready.
	Spread, Ready bool
	// Movable is the pod to evict if all pods share one node and another node could run one. Otherwise it is nil.
	Movable *Pod
}

// InspectPlacement returns the placement of the CoreDNS pods. It lists Nodes only if all pods share one node. During a
// rollout or a drain, it selects no pod for eviction.
func InspectPlacement(ctx context.Context, get GetFunc) (Placement, error) {
	var list struct{ Items []Pod }
	if err := get(ctx, podsPath+"?labelSelector=k8s-app%3Dkube-dns", &list); err != nil {
		return Placement{}, err
	}
	pods := slices.DeleteFunc(list.Items, func(p Pod) bool { return !p.isActiveReplica() })
	isUnsettled := func(p Pod) bool { return p.Spec.NodeName == "" || p.replicaSetName() != pods[0].replicaSetName() }
	if len(pods) < 2 || slices.ContainsFunc(pods, isUnsettled) {
		return Placement{}, nil
	}
	if slices.ContainsFunc(pods, func(p Pod) bool { return p.Spec.NodeName != pods[0].Spec.NodeName }) {
		return Placement{Spread: true, Ready: !slices.ContainsFunc(pods, Pod.isUnready)}, nil
	}
	pod := choosePodToEvict(pods)
	moves, err := canRunOnOtherNode(ctx, get, pod)
	if err != nil || !moves {
		return Placement{}, err
	}
	return Placement{Movable: &pod}, nil
}

// choosePodToEvict prefers a pod that is not Ready, so it never picks the only Ready pod. The choice is deterministic,
// so control planes that run concurrently pick the same pod.
func choosePodToEvict(pods []Pod) Pod {
	slices.SortFunc(pods, func(a, b Pod) int { return cmp.Compare(a.Metadata.Name, b.Metadata.Name) })
	return pods[max(slices.IndexFunc(pods, Pod.isUnready), 0)]
}

func (p Pod) isUnready() bool { return !p.Status.Conditions.isReady() }

func canRunOnOtherNode(ctx context.Context, get GetFunc, pod Pod) (bool, error) {
	var nodes []node
	for _, selector := range pod.nodeSelectors() {
		var list struct{ Items []node }
		if err := get(ctx, "/api/v1/nodes?labelSelector="+url.QueryEscape(selector), &list); err != nil {
			return false, err
		}
		nodes = append(nodes, list.Items...)
	}
	isDrained := func(n node) bool { return n.Metadata.Name == pod.Spec.NodeName && n.Spec.Unschedulable }
	isOther := func(n node) bool { return n.Metadata.Name != pod.Spec.NodeName && n.canSchedule(pod) }
	return !slices.ContainsFunc(nodes, isDrained) && slices.ContainsFunc(nodes, isOther), nil
}

// isActiveReplica reports whether the pod belongs to kubeadm's CoreDNS Deployment, and is neither terminating nor
// finished.
func (p Pod) isActiveReplica() bool {
	ends := p.Metadata.DeletionTimestamp != "" || p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded"
	return !ends && strings.HasPrefix(p.replicaSetName(), "coredns-")
}
