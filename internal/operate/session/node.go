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
	// inSpec is false for a machine that may leave during the run, as that of a pool.
	inSpec bool
	// pod is the path of its pod in the API, or empty.
	pod string
	// entered is true once it has had a pod of this run, so that it may have a job.
	entered bool
	// works is true while the run follows a job on it, and stays so if the run does not see its end.
	works bool
	// hushed is true while its steps are not shown.
	hushed bool
	gone   atomic.Bool
}

// NewNode returns the machine of an object.
func NewNode(found kubeapi.Node) *Node {
	_, labelled := found.Metadata.Labels[kubeapi.ControlPlaneLabel]
	return &Node{Name: found.Metadata.Name, Object: found, Kubelet: VersionIn(found.Status.NodeInfo.KubeletVersion),
		IsControlPlane: labelled}
}

// Path returns the Node's place in the API.
func (n *Node) Path() string { return "/api/v1/nodes/" + n.Name }

// PodsPath returns the place of its pods.
func (n *Node) PodsPath() string { return "/api/v1/pods?fieldSelector=spec.nodeName%3D" + n.Name }

// KubeletIsSilent reports whether Kubernetes no longer hears from the machine.
func (n *Node) KubeletIsSilent() bool {
	return !n.Object.Ready() && !slices.Contains(n.Object.Status.Conditions, struct{ Type, Status string }{"Ready", "False"})
}

// PoolLabel returns the pool that its label names, or "".
func (n *Node) PoolLabel() string { return n.Object.Metadata.Labels[rendezvous.PoolLabel] }

// Capacity returns how much it has of a resource.
func (n *Node) Capacity(resource string) float64 {
	return kubeapi.Amount(n.Object.Status.Capacity[resource], 0)
}

// Addresses returns those of its Node.
func (n *Node) Addresses() (all []string) {
	for _, a := range n.Object.Status.Addresses {
		all = append(all, a.Address)
	}
	return all
}

// InSpec is false for a machine that may leave during the run, such as that of a pool.
func (n *Node) InSpec() bool { return n.inSpec }

// Forget is for a machine that has left the cluster.
func (n *Node) Forget() { n.gone.Store(true) }

// Nodes have the control planes first.
type Nodes []*Node

// Planes returns the control planes.
func (all Nodes) Planes() Nodes {
	return pick.Where(all, func(n *Node) bool { return n.IsControlPlane })
}

// Has reports whether one of them has a name.
func (all Nodes) Has(name string) bool {
	return slices.ContainsFunc(all, func(n *Node) bool { return n.Name == name })
}

// Nodes returns those that the run has found, and that have not left since.
func (s *Session) Nodes() Nodes { return Present(s.nodes) }

func readNodes(ctx context.Context, api *kubeapi.Client, cluster *spec.Cluster) (Nodes, error) {
	objects, err := kubeapi.List[kubeapi.Node](ctx, api, "/api/v1/nodes")
	if err != nil {
		return nil, err
	}
	isPlane := map[string]bool{}
	for _, n := range cluster.Spec.Nodes.Items {
		isPlane[n.Name.V] = false
	}
	for _, n := range cluster.ControlPlanes() {
		isPlane[n.Name.V] = true
	}
	var planes, workers Nodes
	for _, found := range objects {
		n := NewNode(found)
		_, n.inSpec = isPlane[n.Name]
		n.IsControlPlane = n.IsControlPlane || isPlane[n.Name]
		if n.IsControlPlane {
			planes = append(planes, n)
		} else {
			workers = append(workers, n)
		}
	}
	if !slices.ContainsFunc(planes, func(n *Node) bool { return isPlane[n.Name] }) {
		return nil, errors.New("this is another cluster: it has none of the spec's control planes")
	}
	return append(planes, workers...), nil
}

// ErrGone says that a machine of a pool has left the cluster, which is no failure.
var ErrGone = Permanent(errors.New("its Node is gone"))

// Refresh reads the machine's Node again.
func (s *Session) Refresh(ctx context.Context, n *Node) error {
	var node kubeapi.Node
	err := s.API.Get(ctx, n.Path(), &node)
	if err != nil && !kubeapi.Is(err, http.StatusNotFound) {
		return err
	}
	return s.Update(n, node)
}

// Update is Refresh with a Node that the caller has read. The Node is empty if the cluster has none with that name.
func (s *Session) Update(n *Node, node kubeapi.Node) error {
	if node.Metadata.UID == n.Object.Metadata.UID {
		n.Object = node
		if n.inSpec || node.Ready() || !node.IsScaledIn() {
			return nil
		}
	}
	if n.inSpec {
		return Permanent(errors.New("its Node was deleted during the run"))
	}
	if !n.gone.Swap(true) {
		s.Progressf("  %s: has left the cluster", n.Name)
	}
	return ErrGone
}

// PodsOn returns all pods of a machine.
func (s *Session) PodsOn(ctx context.Context, n *Node) ([]kubeapi.Pod, error) {
	return kubeapi.List[kubeapi.Pod](ctx, s.API, n.PodsPath())
}

// VersionIn reads the version at the end of an image's name or of a program's answer. It is zero if there is none.
func VersionIn(text string) kube.Version {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "@")
	text, _, _ = strings.Cut(text[strings.LastIndexAny(text, ": ")+1:], "+")
	version, _ := kube.Parse(text)
	return version
}
