// Package coredns gets CoreDNS onto a second node. Its pods all go to the first node that is Ready, and Kubernetes never
// moves a pod by itself. kubeadm's Deployment prefers different nodes, so it is enough to evict one of them.
package coredns

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
)

const podsPath = "/api/v1/namespaces/kube-system/pods"

// GetFunc reads a path of the Kubernetes API.
type GetFunc func(ctx context.Context, path string, into any) error

// Placement says where the pods of CoreDNS are.
type Placement struct {
	// Spread is true if they are on several nodes, and Ready if all of them answer there.
	Spread, Ready bool
	// Movable is the pod to evict, if all are on one node although another one can take it. Otherwise it is nil.
	Movable *Pod
}

// InspectPlacement reads the Nodes only if all pods are on one of them. It names no pod during a rollout or a drain.
func InspectPlacement(ctx context.Context, get GetFunc) (Placement, error) {
	var list struct{ Items []Pod }
	if err := get(ctx, podsPath+"?labelSelector=k8s-app%3Dkube-dns", &list); err != nil {
		return Placement{}, err
	}
	pods := slices.DeleteFunc(list.Items, func(p Pod) bool { return !p.isActiveReplica() })
	isUnsettled := func(p Pod) bool { return p.Spec.NodeName == "" || p.replicaSet() != pods[0].replicaSet() }
	if len(pods) < 2 || slices.ContainsFunc(pods, isUnsettled) {
		return Placement{}, nil
	}
	if slices.ContainsFunc(pods, func(p Pod) bool { return p.Spec.NodeName != pods[0].Spec.NodeName }) {
		return Placement{Spread: true, Ready: !slices.ContainsFunc(pods, Pod.isUnready)}, nil
	}
	pod := choosePodToEvict(pods)
	moves, err := canMove(ctx, get, pod)
	if err != nil || !moves {
		return Placement{}, err
	}
	return Placement{Movable: &pod}, nil
}

// choosePodToEvict never takes the only pod that answers. Control planes that look at the same time choose the same one.
func choosePodToEvict(pods []Pod) Pod {
	slices.SortFunc(pods, func(a, b Pod) int { return cmp.Compare(a.Metadata.Name, b.Metadata.Name) })
	return pods[max(slices.IndexFunc(pods, Pod.isUnready), 0)]
}

func (p Pod) isUnready() bool { return !p.Status.Conditions.isReady() }

func canMove(ctx context.Context, get GetFunc, pod Pod) (bool, error) {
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

// isActiveReplica reports whether the pod is of kubeadm's Deployment, and stays.
func (p Pod) isActiveReplica() bool {
	ends := p.Metadata.DeletionTimestamp != "" || p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded"
	return !ends && strings.HasPrefix(p.replicaSet(), "coredns-")
}
