package journal

import (
	"errors"
	"fmt"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/operate/kubeapi"
)

// ErrNotJoined means that a node of the spec has no Node, so the API server cannot reach its kubelet.
var ErrNotJoined = errors.New("it is not in the cluster")

// NodeNames returns the name of each Node.
func NodeNames(nodes []kubeapi.Node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Metadata.Name)
	}
	return names
}

// FindNode returns the Node with the given name. specNodes names the nodes of the spec.
func FindNode(nodes []kubeapi.Node, specNodes []string, name string) (kubeapi.Node, error) {
	for _, n := range nodes {
		if n.Metadata.Name == name {
			return n, nil
		}
	}
	if slices.Contains(specNodes, name) {
		return kubeapi.Node{}, ErrNotJoined
	}
	names := NodeNames(nodes)
	if near := problem.Nearest(name, names); near != "" {
		return kubeapi.Node{}, fmt.Errorf("the cluster has no node %s, did you mean %s?", name, near)
	}
	return kubeapi.Node{}, fmt.Errorf("the cluster has no node %s: it has %s", name, problem.Names(names))
}
