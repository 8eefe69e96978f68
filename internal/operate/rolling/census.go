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

// census counts the wanted and the Ready pods of controllers, and does not read their whole namespaces for that.
type census struct {
	api     *kubeapi.Client
	sources map[workload]source
	// resources has the names of operators' kinds in the API, by API version and kind.
	resources map[string]map[string]string
	// versions has the resourceVersion with which each controller's status was last read, and outdated has the one from
	// before an eviction.
	versions, outdated map[workload]string
}

func newCensus(api *kubeapi.Client) *census {
	return &census{api, map[workload]source{}, map[string]map[string]string{}, map[workload]string{}, map[workload]string{}}
}

// noteEviction keeps a controller's status from counting the evicted pod. The status lags, and stands still while the
// controller manager is down.
func (c *census) noteEviction(w workload) { c.outdated[w] = c.versions[w] }

// source says where to count a controller's pods.
type source struct {
	// Pods is the path of a list that includes them.
	Pods string `json:"pods"`
	// Controller is the path of the controller itself, if its status is read in place of that list.
	Controller string `json:"controller,omitempty"`
	// Resource is the path of an operator's resource. It is empty for other controllers, and if the API lacks the kind.
	Resource string `json:"resource,omitempty"`
}

// builtinResources has the controllers of Kubernetes that have spec.replicas, by their kinds.
var builtinResources = map[string]string{"ReplicaSet": "replicasets", "StatefulSet": "statefulsets"}

type controller struct {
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

// plenty is how many Ready pods a controller needs on other nodes for its own count to be taken. A list of its pods
// would grow with the cluster.
const plenty = 5

// learn finds the sources for the long-running pods of a drain.
func (c *census) learn(ctx context.Context, pods []kubeapi.Pod) error {
	groups := map[workload][]kubeapi.Pod{}
	for _, pod := range pick.Where(pods, isLongRunning) {
		groups[workloadOf(pod)] = append(groups[workloadOf(pod)], pod)
	}
	for w, own := range groups {
		found, err := c.sourceOf(ctx, w, own)
		if err != nil {
			return err
		}
		c.sources[w] = found
	}
	return nil
}

func (c *census) sourceOf(ctx context.Context, w workload, own []kubeapi.Pod) (found source, err error) {
	found.Pods = podsPath(w.Namespace, guessSelector(own))
	version := own[0].Controller().APIVersion
	if version != "apps/v1" || builtinResources[w.Kind] == "" {
		found.Resource, err = c.resourcePath(ctx, version, w)
		return found, err
	}
	owner, err := c.builtin(ctx, w)
	if owner == nil {
		return found, err
	}
	found.Pods = podsPath(w.Namespace, owner.Spec.Selector)
	if owner.Status.ReadyReplicas-len(own) >= plenty {
		found.Controller = builtinPath(w)
	}
	return found, nil
}

// isBuiltin is false for an operator's resource, even if its kind is called StatefulSet.
func (c *census) isBuiltin(w workload) bool {
	return builtinResources[w.Kind] != "" && c.sources[w].Resource == ""
}

func builtinPath(w workload) string {
	return "/apis/apps/v1/namespaces/" + w.Namespace + "/" + builtinResources[w.Kind] + "/" + w.Name
}

// builtin returns nil if the controller is gone.
func (c *census) builtin(ctx context.Context, w workload) (*controller, error) {
	var owner controller
	err := c.api.Get(ctx, builtinPath(w), &owner)
	if kubeapi.Is(err, http.StatusNotFound) || (err == nil && owner.Metadata.DeletionTimestamp != "") {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &owner, nil
}

// resourcePath asks the API for the place of an operator's resource. The formats of resources have %[1]s for the
// namespace, and %[2]s for the name.
func (c *census) resourcePath(ctx context.Context, version string, w workload) (string, error) {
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
		if err := c.api.Get(ctx, group, &list); err != nil && !kubeapi.Is(err, http.StatusNotFound) {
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

// guessSelector is for an operator's pods. It takes the labels that name their application, since others may name one
// pod, its role or its revision.
func guessSelector(pods []kubeapi.Pod) kubeapi.LabelSelector {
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

// podLists lets workloads with the same source share one list of pods, by its path.
type podLists map[string]replicas

// compare reads the workloads of before. It returns all of them, also those that miss no pod.
func (c *census) compare(ctx context.Context, before replicas) (all []shortfall, err error) {
	lists := podLists{}
	for _, w := range before.sorted() {
		now, err := c.count(ctx, w, lists)
		if err != nil {
			return all, err
		}
		all = append(all, shortfall{w, before[w], now})
	}
	return all, nil
}

// count reads the controller after its pods, so that it sees the cause of each pod that was deleted on purpose.
func (c *census) count(ctx context.Context, w workload, lists podLists) (tally, error) {
	from := c.sources[w]
	if from.Controller != "" {
		return c.countByStatus(ctx, w)
	}
	now, err := c.countPods(ctx, w, lists)
	if err != nil {
		return now, err
	}
	if from.Resource != "" {
		now.Revision, err = c.generationAt(ctx, from.Resource)
		return now, err
	}
	if !c.isBuiltin(w) {
		return now, nil
	}
	owner, err := c.builtin(ctx, w)
	if owner != nil {
		now.Wanted = owner.Spec.Replicas
		now.Revision = owner.Status.UpdateRevision
	}
	return now, err
}

func (c *census) countPods(ctx context.Context, w workload, lists podLists) (tally, error) {
	path := c.sources[w].Pods
	if lists[path] == nil {
		pods, err := kubeapi.List[kubeapi.Pod](ctx, c.api, path)
		if err != nil {
			return tally{}, err
		}
		lists[path] = workloadsOf(pods)
	}
	return lists[path][w], nil
}

// generationAt is empty if the resource is gone.
func (c *census) generationAt(ctx context.Context, path string) (string, error) {
	var resource struct{ Metadata kubeapi.Metadata }
	err := c.api.Get(ctx, path, &resource)
	if kubeapi.Is(err, http.StatusNotFound) {
		return "", nil
	}
	if err != nil || resource.Metadata.DeletionTimestamp != "" {
		return "", err
	}
	return fmt.Sprint(resource.Metadata.Generation), nil
}

func (c *census) countByStatus(ctx context.Context, w workload) (tally, error) {
	owner, err := c.builtin(ctx, w)
	if owner == nil {
		return tally{}, err
	}
	status := owner.Status
	now := tally{Ready: status.ReadyReplicas, Unready: max(0, status.Replicas-status.ReadyReplicas), Wanted: owner.Spec.Replicas,
		Revision: status.UpdateRevision}
	c.versions[w] = owner.Metadata.ResourceVersion
	if version, isEvicted := c.outdated[w]; isEvicted && version == c.versions[w] {
		now.Ready--
	}
	if now.Unready == 0 {
		return now, nil
	}
	pending, err := kubeapi.List[kubeapi.Pod](ctx, c.api, c.sources[w].Pods+"&"+withoutNode)
	withoutNodes := workloadsOf(pending)[w]
	now.Unplaced = withoutNodes.Unplaced
	now.Unready = max(0, now.Unready-withoutNodes.Wanted)
	return now, err
}

// withoutNode selects the pods that are not scheduled.
const withoutNode = "fieldSelector=spec.nodeName%3D"

func (c *census) podsOf(ctx context.Context, w workload) ([]kubeapi.Pod, error) {
	pods, err := kubeapi.List[kubeapi.Pod](ctx, c.api, c.sources[w].Pods)
	return pick.Where(pods, func(p kubeapi.Pod) bool { return workloadOf(p) == w }), err
}
