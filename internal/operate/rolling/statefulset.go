package rolling

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"muster/internal/operate/kubeapi"
)

// explainOrderingBlock returns a message if an OrderedReady StatefulSet would not recreate the pod, because a pod with
// a lower ordinal is not Ready. Otherwise it returns "". drained lists the initial pods of the drain; a pod that was
// Ready in that list does not block.
func (r *groupReader) explainOrderingBlock(ctx context.Context, pod kubeapi.Pod, drained []kubeapi.Pod) (string, error) {
	w := r.ownerOf(pod)
	if w.Kind != "StatefulSet" || !r.sources[w].isBuiltin() || !isServing(pod) {
		return "", nil
	}
	owner, err := r.readOwner(ctx, r.sources[w].Resource)
	if owner == nil || owner.Spec.PodManagementPolicy == "Parallel" || owner.Spec.Replicas == float64(owner.Status.ReadyReplicas) {
		return "", err
	}
	siblings, err := r.listPods(ctx, w, "")
	for _, other := range siblings {
		wasReady := func(p kubeapi.Pod) bool { return p.String() == other.String() && isServing(p) }
		if isUnready(other) && statefulSetOrdinal(other) < statefulSetOrdinal(pod) && !slices.ContainsFunc(drained, wasReady) {
			return fmt.Sprintf("%s will not recreate the pod %s while %s is not Ready", w, pod.Metadata.Name, other.Metadata.Name), nil
		}
	}
	return "", err
}

func statefulSetOrdinal(pod kubeapi.Pod) int {
	name := pod.Metadata.Name
	// The name of a StatefulSet's pod always ends with its ordinal.
	ordinal, _ := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
	return ordinal
}
