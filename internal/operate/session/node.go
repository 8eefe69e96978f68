package session

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"muster/internal/base/pick"
	"muster/internal/kube"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
	"muster/internal/spec"
)

// Node is a machine of the cluster. Only one goroutine at a time may call it, or read it again.
type Node struct {
	Name string
	// Object is what the API has said last.
	Object kubeapi.Node
	// Kubelet is the version that it has to run: at first the one that it has.
	Kubelet        kube.Version
	IsControlPlane bool
	// isInSpec is false for a machine that may leave during the run, as that of a pool.
	isInSpec bool
	// pod is the path of its pod in the API, or empty.
	pod string
	// hadPod is true once it has had a pod of this run, so that it may have a job.
	hadPod bool
	// mayRunJob is true while the run follows a job on it, and stays so if the run does not see its end.
	mayRunJob bool
	// stepsHidden is true while its steps are not shown.
	stepsHidden bool
	gone        atomic.Bool
}

// NewNode returns the machine of an object.
func NewNode(found kubeapi.Node) *Node {
	_, labelled := found.Metadata.Labels[kubeapi.ControlPlaneLabel]
	return &Node{Name: found.Metadata.Name, Object: found, Kubelet: ExtractVersion(found.Status.NodeInfo.KubeletVersion),
		IsControlPlane: labelled}
}

// Path returns the Node's place in the API.
func (n *Node) Path() string { return "/api/v1/nodes/" + n.Name }

// PodsPath returns the place of its pods.
func (n *Node) PodsPath() string { return "/api/v1/pods?fieldSelector=spec.nodeName%3D" + n.Name }

// IsKubeletUnreachable reports whether Kubernetes no longer hears from the machine.
func (n *Node) IsKubeletUnreachable() bool {
	return !n.Object.IsReady() && !slices.Contains(n.Object.Status.Conditions, struct{ Type, Status string }{"Ready", "False"})
}

// PoolLabel returns the pool that its label names, or "".
func (n *Node) PoolLabel() string { return n.Object.Metadata.Labels[rendezvous.PoolLabel] }

// Capacity returns how much it has of a resource.
func (n *Node) Capacity(resource string) float64 {
	return kubeapi.ParseQuantity(n.Object.Status.Capacity[resource], 0)
}

// Addresses returns those of its Node.
func (n *Node) Addresses() (all []string) {
	for _, a := range n.Object.Status.Addresses {
		all = append(all, a.Address)
	}
	return all
}

// IsInSpec is false for a machine that may leave during the run, such as that of a pool.
func (n *Node) IsInSpec() bool { return n.isInSpec }

// MarkGone is for a machine that has left the cluster.
func (n *Node) MarkGone() { n.gone.Store(true) }

// Nodes have the control planes first.
type Nodes []*Node

// ControlPlanes returns the control planes.
func (all Nodes) ControlPlanes() Nodes {
	return pick.Where(all, func(n *Node) bool { return n.IsControlPlane })
}

// Has reports whether one of them has a name.
func (all Nodes) Has(name string) bool {
	return slices.ContainsFunc(all, func(n *Node) bool { return n.Name == name })
}

// Nodes returns those that the run has found, and that have not left since.
func (s *Session) Nodes() Nodes { return StillInCluster(s.nodes) }

func readNodes(ctx context.Context, api *kubeapi.Client, cluster *spec.Cluster) (Nodes, error) {
	objects, err := kubeapi.List[kubeapi.Node](ctx, api, "/api/v1/nodes")
	if err != nil {
		return nil, err
	}
	isControlPlane := map[string]bool{}
	for _, n := range cluster.Spec.Nodes.Items {
		isControlPlane[n.Name.V] = false
	}
	for _, n := range cluster.ControlPlanes() {
		isControlPlane[n.Name.V] = true
	}
	var controlPlanes, workers Nodes
	for _, found := range objects {
		n := NewNode(found)
		_, n.isInSpec = isControlPlane[n.Name]
		n.IsControlPlane = n.IsControlPlane || isControlPlane[n.Name]
		if n.IsControlPlane {
			controlPlanes = append(controlPlanes, n)
		} else {
			workers = append(workers, n)
		}
	}
	if !slices.ContainsFunc(controlPlanes, func(n *Node) bool { return isControlPlane[n.Name] }) {
		return nil, errors.New("this is another cluster: it has none of the spec's control planes")
	}
	return append(controlPlanes, workers...), nil
}

// ErrNodeGone says that a machine of a pool has left the cluster, which is no failure.
var ErrNodeGone = Permanent(errors.New("its Node is gone"))

// RefreshNode reads the machine's Node again.
func (s *Session) RefreshNode(ctx context.Context, n *Node) error {
	var node kubeapi.Node
	err := s.API.Get(ctx, n.Path(), &node)
	if err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
		return err
	}
	return s.UpdateNode(n, node)
}

// UpdateNode is Refresh with a Node that the caller has read. The Node is empty if the cluster has none with that name.
func (s *Session) UpdateNode(n *Node, node kubeapi.Node) error {
	if node.Metadata.UID == n.Object.Metadata.UID {
		n.Object = node
		if n.isInSpec || node.IsReady() || !node.IsMarkedForScaleIn() {
			return nil
		}
	}
	if n.isInSpec {
		return Permanent(errors.New("its Node was deleted during the run"))
	}
	if !n.gone.Swap(true) {
		s.Progressf("  %s: has left the cluster", n.Name)
	}
	return ErrNodeGone
}

// ListPodsOnNode returns all pods of a machine.
func (s *Session) ListPodsOnNode(ctx context.Context, n *Node) ([]kubeapi.Pod, error) {
	return kubeapi.List[kubeapi.Pod](ctx, s.API, n.PodsPath())
}

// ExtractVersion reads the version at the end of an image's name or of a program's answer. It is zero if there is none.
func ExtractVersion(text string) kube.Version {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "@")
	text, _, _ = strings.Cut(text[strings.LastIndexAny(text, ": ")+1:], "+")
	version, _ := kube.Parse(text)
	return version
}
