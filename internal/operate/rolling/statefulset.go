package rolling

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"muster/internal/operate/kubeapi"
)

// explainOrderingBlock is empty unless a pod's StatefulSet creates its pods in order, and an earlier one is not Ready. now is
// the state of the pod's workload. An earlier pod does not count if it was Ready among the pods that a drain began with.
func (c *podCounter) explainOrderingBlock(ctx context.Context, pod kubeapi.Pod, now podCounts, drained []kubeapi.Pod) (string, error) {
	w := workloadOf(pod)
	if w.Kind != "StatefulSet" || !c.isBuiltin(w) || now.Ready >= now.Wanted || !isServing(pod) {
		return "", nil
	}
	owner, err := c.getBuiltinController(ctx, w)
	if owner == nil || owner.Spec.PodManagementPolicy == "Parallel" {
		return "", err
	}
	siblings, err := c.listPods(ctx, w)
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
	ordinal, _ := strconv.Atoi(name[strings.LastIndex(name, "-")+1:]) // a StatefulSet ends each name with a number
	return ordinal
}
