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

// Node is a machine of the cluster, with its Kubernetes object and its state in this run. Only one goroutine at a time
// may pass a Node to Call or RefreshNode.
type Node struct {
	Name string
	// Object is the most recently read Kubernetes Node.
	Object kubeapi.Node
	// Kubelet is the kubelet version that the machine must run. Initially, this is its current version.
	Kubelet        kube.Version
	IsControlPlane bool
	// isInSpec is false for a machine that may leave during the run, such as a pool machine.
	isInSpec bool
	// pod is the API path of gen's pod on the machine, or "".
	pod string
	// hadPod is true once Call has started a pod on the machine, so that the machine may have a job.
	hadPod bool
	// mayRunJob is true while the run follows a job on the machine. It stays true if the run does not see the job end.
	mayRunJob bool
	// stepsHidden is true while the machine's steps are not printed.
	stepsHidden bool
	gone        atomic.Bool
}

// NewNode wraps a Kubernetes Node object.
func NewNode(found kubeapi.Node) *Node {
	_, labelled := found.Metadata.Labels[kubeapi.ControlPlaneLabel]
	return &Node{Name: found.Metadata.Name, Object: found, Kubelet: ExtractVersion(found.Status.NodeInfo.KubeletVersion),
		IsControlPlane: labelled}
}

// Path returns the Node's API path.
func (n *Node) Path() string { return "/api/v1/nodes/" + n.Name }

// PodsPath returns the API path that lists the Node's pods.
func (n *Node) PodsPath() string { return "/api/v1/pods?fieldSelector=spec.nodeName%3D" + n.Name }

// IsKubeletUnreachable reports whether the kubelet has stopped reporting, so that the Ready condition is neither True
// nor False.
func (n *Node) IsKubeletUnreachable() bool {
	return !n.Object.IsReady() && !n.Object.Status.Conditions.Has("Ready", "False")
}

// PoolLabel returns the pool name in the Node's label, or "".
func (n *Node) PoolLabel() string { return n.Object.Metadata.Labels[rendezvous.PoolLabel] }

// Capacity returns the Node's capacity for a resource.
func (n *Node) Capacity(resource string) float64 {
	return kubeapi.ParseQuantity(n.Object.Status.Capacity[resource], 0)
}

// Addresses returns the addresses in the Node's status.
func (n *Node) Addresses() (all []string) {
	for _, a := range n.Object.Status.Addresses {
		all = append(all, a.Address)
	}
	return all
}

// IsInSpec reports whether the spec lists the machine as a node. Other machines, such as pool machines, may leave
// during the run.
func (n *Node) IsInSpec() bool { return n.isInSpec }

// MarkGone records that the machine has left the cluster.
func (n *Node) MarkGone() { n.gone.Store(true) }

// Nodes is a list of machines. Session.Nodes lists the control planes first.
type Nodes []*Node

// ControlPlanes returns the control planes in the list.
func (all Nodes) ControlPlanes() Nodes {
	return pick.Where(all, func(n *Node) bool { return n.IsControlPlane })
}

// Has reports whether the list contains a node with the given name.
func (all Nodes) Has(name string) bool {
	return slices.ContainsFunc(all, func(n *Node) bool { return n.Name == name })
}

// Nodes returns the machines that the run found at its start, and that have not left since.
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

// ErrNodeGone means that a pool machine has left the cluster. The run does not treat this as a failure.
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

// UpdateNode is like RefreshNode, but takes a Node object that the caller has already read. Pass the zero value if the
// Node no longer exists.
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

func (s *Session) ListPodsOnNode(ctx context.Context, n *Node) ([]kubeapi.Pod, error) {
	return kubeapi.List[kubeapi.Pod](ctx, s.API, n.PodsPath())
}

// ExtractVersion parses the version at the end of an image reference, or of a binary's version output. It returns the
// zero value if there is no version.
func ExtractVersion(text string) kube.Version {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "@")
	text, _, _ = strings.Cut(text[strings.LastIndexAny(text, ": ")+1:], "+")
	version, _ := kube.Parse(text)
	return version
}
