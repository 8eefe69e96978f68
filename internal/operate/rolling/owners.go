package rolling

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

// groupReader finds the groups of pods, and reads the pods of groups without listing their whole namespaces.
type groupReader struct {
	api *kubeapi.Client
	// owners maps the controller of each pod that was read to its owner.
	owners  map[group]group
	sources map[group]podSource
	// guessedLabels holds the labels that all known pods share, for each owner that has no selector.
	guessedLabels map[group]map[string]string
	// resources caches the API path formats of custom resources, by API version and kind.
	resources map[string]map[string]string
	stopwatch stopwatch
}

func newGroupReader(api *kubeapi.Client) *groupReader {
	return &groupReader{api: api, owners: map[group]group{}, sources: map[group]podSource{}, guessedLabels: map[group]map[string]string{},
		resources: map[string]map[string]string{}, stopwatch: stopwatch{}}
}

// podSource holds the API paths of an owner and its pods.
type podSource struct {
	// Pods is the path of a pod list that includes the owner's pods, and possibly others.
	Pods string `json:"pods"`
	// Resource is the path of the owner. It is empty if the API does not serve the kind.
	Resource string `json:"resource,omitempty"`
	// ProbationSeconds is the probation of the first pod that was read. minReady is the owner's minReadySeconds.
	ProbationSeconds int `json:"probationSeconds,omitempty"`
	minReady         time.Duration
	// isSingle is true if spec.replicas was 1 when the owner was first read.
	isSingle bool
}

func (s podSource) probation() time.Duration { return time.Duration(s.ProbationSeconds) * time.Second }

func (s podSource) isBuiltin() bool { return strings.HasPrefix(s.Resource, "/apis/apps/v1/") }

// ownerObject has the fields that controllers of any kind usually have.
type ownerObject struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		Replicas            any
		MinReadySeconds     int
		Selector            kubeapi.LabelSelector
		PodManagementPolicy string
	}
	Status struct{ Replicas, ReadyReplicas int }
}

func (o *ownerObject) hasSelector() bool {
	return len(o.Spec.Selector.MatchLabels)+len(o.Spec.Selector.MatchExpressions) > 0
}

// controllerOf returns the object that has created a pod. Kind is empty for a pod without a controller.
func controllerOf(p kubeapi.Pod) group {
	return group{p.Metadata.Namespace, p.Controller().Kind, p.Controller().Name}
}

// hasOwner reports whether a controller keeps the pod running. It is false for a static pod too.
func hasOwner(p kubeapi.Pod) bool { return isLongRunning(p) && p.Controller().Kind != "Node" }

// ownerOf returns the owner of a pod that has passed resolveOwners. For a pod without an owner, it returns the
// controller.
func (r *groupReader) ownerOf(pod kubeapi.Pod) group {
	if owner, isKnown := r.owners[controllerOf(pod)]; isKnown {
		return owner
	}
	return controllerOf(pod)
}

// resolveOwners finds the owners of pods. It reads each controller once.
func (r *groupReader) resolveOwners(ctx context.Context, pods ...kubeapi.Pod) error {
	for _, pod := range pick.Where(pods, hasOwner) {
		if _, isKnown := r.owners[controllerOf(pod)]; !isKnown {
			owner, source, err := r.findOwner(ctx, pod)
			if err != nil {
				return err
			}
			if source.Pods == "" {
				r.guessedLabels[owner] = applicationLabels(pod)
			}
			source.ProbationSeconds = int(probationOf(pod, source.minReady).Seconds())
			r.owners[controllerOf(pod)] = owner
			r.sources[owner] = source
		}
		r.widenGuess(pod)
	}
	return nil
}

// maxOwnerDepth ends a cycle of owner references.
const maxOwnerDepth = 8

// findOwner follows a pod's controllers upwards as long as they select the pod. So the owner is a Deployment and not
// its ReplicaSet, but it is not the resource of an operator that creates Deployments for different purposes.
func (r *groupReader) findOwner(ctx context.Context, pod kubeapi.Pod) (owner group, source podSource, err error) {
	namespace := pod.Metadata.Namespace
	reference := pod.Controller()
	for depth := 0; reference.Kind != "" && depth < maxOwnerDepth; depth++ {
		path, err := r.resourcePath(ctx, namespace, reference)
		if err != nil {
			return owner, source, err
		}
		found, err := r.readOwner(ctx, path)
		if err != nil {
			return owner, source, err
		}
		selects := found != nil && found.hasSelector() && found.Spec.Selector.Matches(pod.Metadata.Labels)
		if selects || depth == 0 {
			owner = group{namespace, reference.Kind, reference.Name}
			source.Resource = path
		}
		if !selects {
			break
		}
		source.Pods = podsPath(namespace, found.Spec.Selector)
		source.minReady = max(source.minReady, time.Duration(found.Spec.MinReadySeconds)*time.Second)
		source.isSingle = found.Spec.Replicas == 1.0
		reference = found.Metadata.Controller()
	}
	return owner, source, nil
}

// readOwner returns nil if the owner is deleted, is being deleted, or has no path.
func (r *groupReader) readOwner(ctx context.Context, path string) (*ownerObject, error) {
	if path == "" {
		return nil, nil
	}
	var text []byte
	err := r.api.Get(ctx, path, &text)
	if kubeapi.HasStatusCode(err, http.StatusNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var owner ownerObject
	err = json.Unmarshal(text, &owner)
	// A custom resource may use a field's name for another type. Such a field stays empty.
	if _, hasOtherType := errors.AsType[*json.UnmarshalTypeError](err); err != nil && !hasOtherType {
		return nil, err
	}
	if owner.Metadata.DeletionTimestamp != "" {
		return nil, nil
	}
	return &owner, nil
}

func builtinPath(g group) string {
	return "/apis/apps/v1/namespaces/" + g.Namespace + "/" + strings.ToLower(g.Kind) + "s/" + g.Name
}

// resourcePath returns the API path of a controller, or "" if its kind is not served. The cached path formats use
// %[1]s for the namespace, and %[2]s for the name.
func (r *groupReader) resourcePath(ctx context.Context, namespace string, reference kubeapi.OwnerReference) (string, error) {
	version := reference.APIVersion
	if version == "apps/v1" {
		return builtinPath(group{namespace, reference.Kind, reference.Name}), nil
	}
	if r.resources[version] == nil {
		prefix := "/apis/" + version
		if version == "v1" {
			prefix = "/api/v1"
		}
		var list struct {
			Resources []struct {
				Name, Kind string
				Namespaced bool
			}
		}
		if err := r.api.Get(ctx, prefix, &list); err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return "", err
		}
		r.resources[version] = map[string]string{}
		for _, resource := range list.Resources {
			switch {
			case strings.Contains(resource.Name, "/"): // a subresource
			case resource.Namespaced:
				r.resources[version][resource.Kind] = prefix + "/namespaces/%[1]s/" + resource.Name + "/%[2]s"
			default:
				r.resources[version][resource.Kind] = prefix + "/" + resource.Name + "/%[2]s"
			}
		}
	}
	if format := r.resources[version][reference.Kind]; format != "" {
		return fmt.Sprintf(format, namespace, reference.Name), nil
	}
	return "", nil
}

// applicationLabels returns a pod's well-known application labels. Other labels may identify a single pod, its role or
// its revision.
func applicationLabels(pod kubeapi.Pod) map[string]string {
	labels := map[string]string{}
	for _, key := range []string{"app", "k8s-app", "app.kubernetes.io/name", "app.kubernetes.io/managed-by"} {
		if value := pod.Metadata.Labels[key]; value != "" && value != pod.Metadata.Name {
			labels[key] = value
		}
	}
	return labels
}

// widenGuess makes the pod list of an owner without a selector include this pod.
func (r *groupReader) widenGuess(pod kubeapi.Pod) {
	owner := r.ownerOf(pod)
	labels, isGuessed := r.guessedLabels[owner]
	if !isGuessed {
		return
	}
	maps.DeleteFunc(labels, func(key, value string) bool { return pod.Metadata.Labels[key] != value })
	source := r.sources[owner]
	source.Pods = podsPath(owner.Namespace, kubeapi.LabelSelector{MatchLabels: labels})
	r.sources[owner] = source
}
