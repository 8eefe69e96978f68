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
// a lower ordinal is not Ready. Otherwise it returns "". now holds the workload's current counts. drained lists the
// initial pods of the drain; a pod that was Ready in that list does not block.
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
	// The name of a StatefulSet's pod always ends with its ordinal.
	ordinal, _ := strconv.Atoi(name[strings.LastIndex(name, "-")+1:])
	return ordinal
}
