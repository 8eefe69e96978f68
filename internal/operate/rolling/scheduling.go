package rolling

import (
	"context"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// schedulingSimulator predicts whether the remaining nodes can take the pods of a leaving machine. It models the
// scheduler's rules for required anti-affinity, host ports and resource requests. If another rule keeps a pod Pending,
// only the drain detects that.
type schedulingSimulator struct {
	nodes session.Nodes
	// pods holds the running pods and the simulated pods, by node name.
	pods map[string][]kubeapi.Pod
}

func newSchedulingSimulator(ctx context.Context, api *kubeapi.Client, nodes session.Nodes) (*schedulingSimulator, error) {
	pods, err := kubeapi.List[kubeapi.Pod](ctx, api, "/api/v1/pods")
	r := &schedulingSimulator{nodes, map[string][]kubeapi.Pod{}}
	for _, pod := range pods {
		if !pod.IsFinished() && !pod.IsTerminating() && !session.IsGenPod(pod) {
			r.pods[pod.Spec.NodeName] = append(r.pods[pod.Spec.NodeName], pod)
		}
	}
	return r, err
}

// schedulePod assigns a pod to the allowed node with the fewest pods. It returns the reason if no node fits, and ""
// otherwise.
func (r *schedulingSimulator) schedulePod(pod kubeapi.Pod, allowed session.Nodes) string {
	allowed = r.excludeConflictingNodes(pod, allowed)
	if len(allowed) == 0 {
		return "their anti-affinity or host ports allow no other node"
	}
	allowed = pick.Where(allowed, func(n *session.Node) bool { return r.hasFreeResources(n, pod) })
	if len(allowed) == 0 {
		return "no other node has room for their requests"
	}
	chosen := slices.MinFunc(allowed, func(a, b *session.Node) int { return len(r.pods[a.Name]) - len(r.pods[b.Name]) })
	r.pods[chosen.Name] = append(r.pods[chosen.Name], pod)
	return ""
}

func (r *schedulingSimulator) excludeConflictingNodes(pod kubeapi.Pod, allowed session.Nodes) session.Nodes {
	for _, term := range pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		repels := func(other kubeapi.Pod) bool {
			namespace := other.Metadata.Namespace
			inScope := slices.Contains(term.Namespaces, namespace) || (len(term.Namespaces) == 0 && namespace == pod.Metadata.Namespace)
			return inScope && term.LabelSelector != nil && term.LabelSelector.Matches(other.Metadata.Labels)
		}
		taken := map[string]bool{}
		for _, n := range r.nodes {
			if domain := n.Object.Metadata.Labels[term.TopologyKey]; domain != "" && slices.ContainsFunc(r.pods[n.Name], repels) {
				taken[domain] = true
			}
		}
		allowed = pick.Where(allowed, func(n *session.Node) bool { return !taken[n.Object.Metadata.Labels[term.TopologyKey]] })
	}
	ports := podHostPorts(pod)
	sharesPort := func(other kubeapi.Pod) bool { return len(pick.Without(ports, podHostPorts(other))) < len(ports) }
	return pick.Where(allowed, func(n *session.Node) bool { return !slices.ContainsFunc(r.pods[n.Name], sharesPort) })
}

func podHostPorts(pod kubeapi.Pod) (ports []int) {
	for _, c := range pod.Spec.Containers {
		for _, port := range c.Ports {
			if port.HostPort != 0 {
				ports = append(ports, port.HostPort)
			}
		}
	}
	return ports
}

func (r *schedulingSimulator) hasFreeResources(n *session.Node, pod kubeapi.Pod) bool {
	allocatable := n.Object.Status.Allocatable
	if most := kubeapi.ParseQuantity(allocatable["pods"], 0); most > 0 && float64(len(r.pods[n.Name])) >= most {
		return false
	}
	resources := map[string]bool{"cpu": true, "memory": true}
	for _, c := range pod.Spec.Containers {
		for resource := range c.Resources.Requests {
			resources[resource] = true
		}
	}
	for resource := range resources {
		free := kubeapi.ParseQuantity(allocatable[resource], 0)
		for _, other := range r.pods[n.Name] {
			free -= other.ResourceRequest(resource)
		}
		if request := pod.ResourceRequest(resource); request > 0 && request > free {
			return false
		}
	}
	return true
}
