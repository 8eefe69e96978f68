package rolling

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

// podCounter counts the wanted and the Ready pods of controllers, and does not read their whole namespaces for that.
type podCounter struct {
	api     *kubeapi.Client
	sources map[workload]podSource
	// resources has the names of operators' kinds in the API, by API version and kind.
	resources map[string]map[string]string
	// versions has the resourceVersion with which each controller's status was last read, and outdated has the one from
	// before an eviction.
	versions, outdated map[workload]string
}

func newPodCounter(api *kubeapi.Client) *podCounter {
	return &podCounter{api, map[workload]podSource{}, map[string]map[string]string{}, map[workload]string{}, map[workload]string{}}
}

// recordEviction keeps a controller's status from counting the evicted pod. The status lags, and stands still while the
// controller manager is down.
func (c *podCounter) recordEviction(w workload) { c.outdated[w] = c.versions[w] }

// podSource says where to count a controller's pods.
type podSource struct {
	// Pods is the path of a list that includes them.
	Pods string `json:"pods"`
	// Controller is the path of the controller itself, if its status is read in place of that list.
	Controller string `json:"controller,omitempty"`
	// Resource is the path of an operator's resource. It is empty for other controllers, and if the API lacks the kind.
	Resource string `json:"resource,omitempty"`
}

// builtinResources has the controllers of Kubernetes that have spec.replicas, by their kinds.
var builtinResources = map[string]string{"ReplicaSet": "replicasets", "StatefulSet": "statefulsets"}

type builtinController struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		Replicas            int
		Selector            kubeapi.LabelSelector
		PodManagementPolicy string
	}
	Status struct {
		Replicas, ReadyReplicas int
		UpdateRevision          string
	}
}

// minReadyToTrustStatus is how many Ready pods a controller needs on other nodes for its own count to be taken. A list of its pods
// would grow with the cluster.
const minReadyToTrustStatus = 5

// resolveSources finds the sources for the long-running pods of a drain.
func (c *podCounter) resolveSources(ctx context.Context, pods []kubeapi.Pod) error {
	groups := map[workload][]kubeapi.Pod{}
	for _, pod := range pick.Where(pods, isLongRunning) {
		groups[workloadOf(pod)] = append(groups[workloadOf(pod)], pod)
	}
	for w, own := range groups {
		found, err := c.findPodSource(ctx, w, own)
		if err != nil {
			return err
		}
		c.sources[w] = found
	}
	return nil
}

func (c *podCounter) findPodSource(ctx context.Context, w workload, own []kubeapi.Pod) (found podSource, err error) {
	found.Pods = podsPath(w.Namespace, guessPodSelector(own))
	version := own[0].Controller().APIVersion
	if version != "apps/v1" || builtinResources[w.Kind] == "" {
		found.Resource, err = c.customResourcePath(ctx, version, w)
		return found, err
	}
	owner, err := c.getBuiltinController(ctx, w)
	if owner == nil {
		return found, err
	}
	found.Pods = podsPath(w.Namespace, owner.Spec.Selector)
	if owner.Status.ReadyReplicas-len(own) >= minReadyToTrustStatus {
		found.Controller = builtinControllerPath(w)
	}
	return found, nil
}

// isBuiltin is false for an operator's resource, even if its kind is called StatefulSet.
func (c *podCounter) isBuiltin(w workload) bool {
	return builtinResources[w.Kind] != "" && c.sources[w].Resource == ""
}

func builtinControllerPath(w workload) string {
	return "/apis/apps/v1/namespaces/" + w.Namespace + "/" + builtinResources[w.Kind] + "/" + w.Name
}

// getBuiltinController returns nil if the controller is gone.
func (c *podCounter) getBuiltinController(ctx context.Context, w workload) (*builtinController, error) {
	var owner builtinController
	err := c.api.Get(ctx, builtinControllerPath(w), &owner)
	if kubeapi.HasStatusCode(err, http.StatusNotFound) || (err == nil && owner.Metadata.DeletionTimestamp != "") {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &owner, nil
}

// customResourcePath asks the API for the place of an operator's resource. The formats of resources have %[1]s for the
// namespace, and %[2]s for the name.
func (c *podCounter) customResourcePath(ctx context.Context, version string, w workload) (string, error) {
	if c.resources[version] == nil {
		group := "/apis/" + version
		if version == "v1" {
			group = "/api/v1"
		}
		var list struct {
			Resources []struct {
				Name, Kind string
				Namespaced bool
			}
		}
		if err := c.api.Get(ctx, group, &list); err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return "", err
		}
		c.resources[version] = map[string]string{}
		for _, r := range list.Resources {
			switch {
			case strings.Contains(r.Name, "/"): // a subresource
			case r.Namespaced:
				c.resources[version][r.Kind] = group + "/namespaces/%[1]s/" + r.Name + "/%[2]s"
			default:
				c.resources[version][r.Kind] = group + "/" + r.Name + "/%[2]s"
			}
		}
	}
	if format := c.resources[version][w.Kind]; format != "" {
		return fmt.Sprintf(format, w.Namespace, w.Name), nil
	}
	return "", nil
}

// guessPodSelector is for an operator's pods. It takes the labels that name their application, since others may name one
// pod, its role or its revision.
func guessPodSelector(pods []kubeapi.Pod) kubeapi.LabelSelector {
	labels := map[string]string{}
	for _, key := range []string{"app", "k8s-app", "app.kubernetes.io/name", "app.kubernetes.io/managed-by"} {
		value := pods[0].Metadata.Labels[key]
		differs := func(p kubeapi.Pod) bool { return p.Metadata.Labels[key] != value || p.Metadata.Name == value }
		if value != "" && !slices.ContainsFunc(pods, differs) {
			labels[key] = value
		}
	}
	return kubeapi.LabelSelector{MatchLabels: labels}
}

func podsPath(namespace string, selector kubeapi.LabelSelector) string {
	return "/api/v1/namespaces/" + namespace + "/pods?labelSelector=" + selector.Query()
}

// podListCache lets workloads with the same source share one list of pods, by its path.
type podListCache map[string]workloadCounts

// compareCounts reads the workloads of before. It returns all of them, also those that miss no pod.
func (c *podCounter) compareCounts(ctx context.Context, before workloadCounts) (all []replicaComparison, err error) {
	lists := podListCache{}
	for _, w := range before.sortedWorkloads() {
		now, err := c.countWorkload(ctx, w, lists)
		if err != nil {
			return all, err
		}
		all = append(all, replicaComparison{w, before[w], now})
	}
	return all, nil
}

// countWorkload reads the controller after its pods, so that it sees the cause of each pod that was deleted on purpose.
func (c *podCounter) countWorkload(ctx context.Context, w workload, lists podListCache) (podCounts, error) {
	from := c.sources[w]
	if from.Controller != "" {
		return c.countByStatus(ctx, w)
	}
	now, err := c.countPods(ctx, w, lists)
	if err != nil {
		return now, err
	}
	if from.Resource != "" {
		now.Revision, err = c.readGeneration(ctx, from.Resource)
		return now, err
	}
	if !c.isBuiltin(w) {
		return now, nil
	}
	owner, err := c.getBuiltinController(ctx, w)
	if owner != nil {
		now.Wanted = owner.Spec.Replicas
		now.Revision = owner.Status.UpdateRevision
	}
	return now, err
}

func (c *podCounter) countPods(ctx context.Context, w workload, lists podListCache) (podCounts, error) {
	path := c.sources[w].Pods
	if lists[path] == nil {
		pods, err := kubeapi.List[kubeapi.Pod](ctx, c.api, path)
		if err != nil {
			return podCounts{}, err
		}
		lists[path] = countPodsByWorkload(pods)
	}
	return lists[path][w], nil
}

// readGeneration is empty if the resource is gone.
func (c *podCounter) readGeneration(ctx context.Context, path string) (string, error) {
	var resource struct{ Metadata kubeapi.Metadata }
	err := c.api.Get(ctx, path, &resource)
	if kubeapi.HasStatusCode(err, http.StatusNotFound) {
		return "", nil
	}
	if err != nil || resource.Metadata.DeletionTimestamp != "" {
		return "", err
	}
	return fmt.Sprint(resource.Metadata.Generation), nil
}

func (c *podCounter) countByStatus(ctx context.Context, w workload) (podCounts, error) {
	owner, err := c.getBuiltinController(ctx, w)
	if owner == nil {
		return podCounts{}, err
	}
	status := owner.Status
	now := podCounts{Ready: status.ReadyReplicas, Unready: max(0, status.Replicas-status.ReadyReplicas), Wanted: owner.Spec.Replicas,
		Revision: status.UpdateRevision}
	c.versions[w] = owner.Metadata.ResourceVersion
	if version, isEvicted := c.outdated[w]; isEvicted && version == c.versions[w] {
		now.Ready--
	}
	if now.Unready == 0 {
		return now, nil
	}
	pending, err := kubeapi.List[kubeapi.Pod](ctx, c.api, c.sources[w].Pods+"&"+unscheduledPodsQuery)
	withoutNodes := countPodsByWorkload(pending)[w]
	now.Unplaced = withoutNodes.Unplaced
	now.Unready = max(0, now.Unready-withoutNodes.Wanted)
	return now, err
}

// unscheduledPodsQuery selects the pods that are not scheduled.
const unscheduledPodsQuery = "fieldSelector=spec.nodeName%3D"

func (c *podCounter) listPods(ctx context.Context, w workload) ([]kubeapi.Pod, error) {
	pods, err := kubeapi.List[kubeapi.Pod](ctx, c.api, c.sources[w].Pods)
	return pick.Where(pods, func(p kubeapi.Pod) bool { return workloadOf(p) == w }), err
}
