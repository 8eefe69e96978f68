package rolling

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"muster/internal/operate/kubeapi"
)

// group identifies pods that can stand in for each other: those of an owner, such as a Deployment, or those of a
// Service.
type group struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
}

func (g group) qualifiedName() string { return g.Namespace + "/" + g.Name }

// flagValue returns the group's name for -accept-downtime.
func (g group) flagValue() string { return strings.ToLower(g.Kind) + "/" + g.qualifiedName() }

func (g group) String() string { return "the " + g.Kind + " " + g.qualifiedName() }

func sortedGroups[V any](set map[group]V) []group {
	return slices.SortedFunc(maps.Keys(set), func(a, b group) int {
		return cmp.Or(cmp.Compare(a.qualifiedName(), b.qualifiedName()), cmp.Compare(a.Kind, b.Kind))
	})
}

// service is the subset of a Service that tells which pods get its requests.
type service struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		Type, ClusterIP          string
		Selector                 map[string]string
		Ports                    []struct{ TargetPort any }
		PublishNotReadyAddresses bool
	}
}

// ignoresReadiness reports whether the proxies send requests to stopped pods too. The clients of a headless Service
// choose a pod themselves.
func (s *service) ignoresReadiness() bool {
	return s.Spec.PublishNotReadyAddresses && s.Spec.ClusterIP != "None"
}

func (s *service) selector() kubeapi.LabelSelector {
	return kubeapi.LabelSelector{MatchLabels: s.Spec.Selector}
}

// selects reports whether the Service sends requests to a pod. A Job's pod does not count, because it often has its
// application's labels only by accident.
func (s *service) selects(pod kubeapi.Pod) bool {
	isSelected := s.Spec.Type != "ExternalName" && len(s.Spec.Selector) > 0 && s.selector().Matches(pod.Metadata.Labels)
	if !isSelected || pod.Controller().Kind == "Job" {
		return false
	}
	for _, port := range s.Spec.Ports {
		if name, isName := port.TargetPort.(string); !isName || pod.HasPort(name) {
			return true
		}
	}
	return len(s.Spec.Ports) == 0
}

// podGroup is a group whose pods can be listed. service is nil for an owner.
type podGroup struct {
	group
	service *service
}

// serviceLists caches the Services of each namespace for one round of checks.
type serviceLists map[string][]*service

// groupsOf returns a pod's owner, and each Service that selects the pod.
func (r *groupReader) groupsOf(ctx context.Context, pod kubeapi.Pod, lists serviceLists) (groups []podGroup, err error) {
	if err := r.resolveOwners(ctx, pod); err != nil {
		return nil, err
	}
	if hasOwner(pod) {
		groups = append(groups, podGroup{group: r.ownerOf(pod)})
	}
	namespace := pod.Metadata.Namespace
	services, isListed := lists[namespace]
	if !isListed {
		services, err = kubeapi.List[*service](ctx, r.api, "/api/v1/namespaces/"+namespace+"/services")
		if err != nil {
			return nil, err
		}
		lists[namespace] = services
	}
	for _, s := range services {
		if s.selects(pod) {
			groups = append(groups, podGroup{group{namespace, "Service", s.Metadata.Name}, s})
		}
	}
	return groups, nil
}

// findPod reports whether a pod of the group matches. It stops reading at that pod, so that the cost does not grow
// with the group. query is appended to the path of the list.
func (r *groupReader) findPod(ctx context.Context, g podGroup, query string, matches func(kubeapi.Pod) bool) (bool, error) {
	path := r.sources[g.group].Pods
	if g.service != nil {
		path = podsPath(g.Namespace, g.service.selector())
	}
	for pod, err := range kubeapi.Scan[kubeapi.Pod](ctx, r.api, path+query) {
		if err != nil {
			return false, err
		}
		if err := r.resolveOwners(ctx, pod); err != nil {
			return false, err
		}
		if r.isMember(pod, g) && matches(pod) {
			return true, nil
		}
	}
	return false, nil
}

func (r *groupReader) isMember(pod kubeapi.Pod, g podGroup) bool {
	if g.service != nil {
		return g.service.selects(pod)
	}
	// An eviction record may name a ReplicaSet that belongs to a Deployment.
	return hasOwner(pod) && (r.ownerOf(pod) == g.group || controllerOf(pod) == g.group)
}

// listPods returns the pods of an owner. query is appended to the path of the list.
func (r *groupReader) listPods(ctx context.Context, owner group, query string) (pods []kubeapi.Pod, err error) {
	_, err = r.findPod(ctx, podGroup{group: owner}, query, func(pod kubeapi.Pod) bool {
		pods = append(pods, pod)
		return false
	})
	return pods, err
}

// unscheduledPodsQuery is the query parameter that selects pods without a node.
const unscheduledPodsQuery = "fieldSelector=spec.nodeName%3D"

func podsPath(namespace string, selector kubeapi.LabelSelector) string {
	return "/api/v1/namespaces/" + namespace + "/pods?labelSelector=" + selector.Query()
}

// acceptFlag returns the flag with which the user accepts the downtime of groups.
func acceptFlag(groups ...group) string {
	var values []string
	for _, g := range groups {
		values = append(values, g.flagValue())
	}
	slices.Sort(values)
	return "-accept-downtime " + strings.Join(slices.Compact(values), ",")
}
