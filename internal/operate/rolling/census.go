package rolling

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"muster/internal/operate/kubeapi"
)

// census counts the Ready pods of controllers, and does not read their whole namespaces for that.
type census struct {
	api     *kubeapi.Client
	sources map[workload]source
}

// source is the path of a list that has a controller's pods, or that of the controller itself.
type source struct {
	path         string
	isController bool
}

// controllerPaths has the controllers of Kubernetes, by their API versions and kinds.
var controllerPaths = map[string]string{
	"apps/v1 ReplicaSet":  "/apis/apps/v1/namespaces/%s/replicasets/%s",
	"apps/v1 StatefulSet": "/apis/apps/v1/namespaces/%s/statefulsets/%s",
	"batch/v1 Job":        "/apis/batch/v1/namespaces/%s/jobs/%s",
}

type controller struct {
	Spec struct {
		Selector struct{ MatchLabels map[string]string }
	}
	// A Job has Ready.
	Status struct{ ReadyReplicas, Ready int }
}

func (c controller) ready() int { return c.Status.ReadyReplicas + c.Status.Ready }

// plenty is how many Ready pods a controller needs on other nodes for its own count to be taken. That count lags, so a
// second pod may go too early, but a list would grow with the cluster.
const plenty = 5

// learn finds the sources for the pods of a drain.
func (c *census) learn(ctx context.Context, pods []kubeapi.Pod) error {
	groups := map[workload][]kubeapi.Pod{}
	for _, pod := range pods {
		if w := workloadOf(pod); w.kind != "" {
			groups[w] = append(groups[w], pod)
		}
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

func (c *census) sourceOf(ctx context.Context, w workload, own []kubeapi.Pod) (source, error) {
	format, isKnown := controllerPaths[own[0].Controller().APIVersion+" "+w.kind]
	if !isKnown {
		return listOf(w, guessSelector(own)), nil
	}
	var owner controller
	path := fmt.Sprintf(format, w.namespace, w.name)
	err := c.api.Get(ctx, path, &owner)
	switch {
	case kubeapi.Is(err, http.StatusNotFound):
		return listOf(w, guessSelector(own)), nil
	case err != nil:
		return source{}, err
	case owner.ready()-len(own) >= plenty:
		return source{path, true}, nil
	}
	var terms []string
	for key, value := range owner.Spec.Selector.MatchLabels {
		terms = append(terms, key+"="+value)
	}
	return listOf(w, terms), nil
}

// guessSelector is for an operator's pods. It takes the labels that name their application, since others may name one
// pod, its role or its revision.
func guessSelector(pods []kubeapi.Pod) (terms []string) {
	for _, key := range []string{"app", "k8s-app", "app.kubernetes.io/name", "app.kubernetes.io/managed-by"} {
		value := pods[0].Metadata.Labels[key]
		differs := func(p kubeapi.Pod) bool { return p.Metadata.Labels[key] != value || p.Metadata.Name == value }
		if value != "" && !slices.ContainsFunc(pods, differs) {
			terms = append(terms, key+"="+value)
		}
	}
	return terms
}

func listOf(w workload, terms []string) source {
	slices.Sort(terms)
	return source{path: "/api/v1/namespaces/" + w.namespace + "/pods?labelSelector=" + url.QueryEscape(strings.Join(terms, ","))}
}

// count leaves out pods without a controller.
func (c *census) count(ctx context.Context, of Replicas) (Replicas, error) {
	return c.countCached(ctx, of, map[source]Replicas{})
}

func (c *census) countCached(ctx context.Context, of Replicas, cache map[source]Replicas) (_ Replicas, err error) {
	now := Replicas{}
	for w := range of {
		if w.kind == "" {
			continue
		}
		from := c.sources[w]
		if cache[from] == nil {
			if cache[from], err = c.read(ctx, w, from); err != nil {
				return nil, err
			}
		}
		now[w] = cache[from][w]
	}
	return now, nil
}

func (c *census) read(ctx context.Context, w workload, from source) (Replicas, error) {
	if !from.isController {
		pods, err := kubeapi.List[kubeapi.Pod](ctx, c.api, from.path)
		return workloadsOf(pods), err
	}
	var owner controller
	if err := c.api.Get(ctx, from.path, &owner); err != nil && !kubeapi.Is(err, http.StatusNotFound) {
		return nil, err
	}
	return Replicas{w: owner.ready()}, nil
}
