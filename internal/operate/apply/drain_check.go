package apply

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/operate/apply/kubeapi"
)

// checkDrains says what the drains will cost, and what may hold them up.
func (r *run) checkDrains(ctx context.Context) error {
	for _, m := range where(r.machines, func(m *machine) bool { return m.drains }) {
		pods, err := r.evictable(ctx, m)
		if err != nil {
			return err
		}
		pods = slices.DeleteFunc(pods, isEnding)
		if err := r.tryEvictions(ctx, m, pods); err != nil {
			return err
		}
		if err := r.checkOutages(ctx, m, pods, "the machine is uncordoned"); err != nil {
			return err
		}
		r.warnOfEmptyDirs(m, pods)
	}
	return nil
}

func (r *run) warnOfEmptyDirs(m *machine, pods []kubeapi.Pod) {
	var scratch []string
	for _, pod := range pods {
		for _, volume := range pod.Spec.Volumes {
			if volume.EmptyDir != nil {
				scratch = append(scratch, pod.String())
			}
		}
	}
	if len(scratch) > 0 {
		r.plan.Warnings.addf(m.name, "the drain deletes the emptyDir volumes of %s", problem.Names(slices.Compact(scratch)))
	}
}

// tryEvictions makes dry runs. A refusal is only a warning, because the node is not cordoned yet.
func (r *run) tryEvictions(ctx context.Context, m *machine, pods []kubeapi.Pod) error {
	for _, pod := range pods {
		if r.isBare(pod) {
			r.plan.Refusals.add(m.name, errBare(pod).Error())
			continue
		}
		if pod.Controller().Kind == "" {
			r.plan.Changes.addf(m.name, "the drain ends the pod %s for good", pod)
		}
		err := r.evict(ctx, pod, true)
		var refusal *kubeapi.Status
		if errors.As(err, &refusal) {
			outcome := "the run stops at this drain"
			if r.forcesDrain {
				outcome = "-force ends it"
			}
			r.plan.Warnings.addf(m.name, "the pod %s cannot be evicted now: %v\nunless that changes after the cordon, %s after %s", pod,
				refusal, outcome, r.Timeout)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkOutages names the pods that no other machine can take, and the controllers that have no other Ready pod.
func (r *run) checkOutages(ctx context.Context, m *machine, pods []kubeapi.Pod, until string) error {
	here := workloadsOf(pods)
	everywhere, err := r.count(ctx, here)
	if err != nil {
		return err
	}
	var bound, alone []string
	for _, pod := range where(pods, kubeapi.Pod.Ready) {
		w := workloadOf(pod)
		if w.kind == "" || w.kind == "Job" {
			continue
		}
		moves, err := r.canMove(ctx, m, pod)
		switch {
		case err != nil:
			return err
		case !moves:
			bound = append(bound, pod.String())
		case everywhere[w] == 1:
			alone = append(alone, pod.String())
		}
	}
	if len(bound) > 0 {
		r.plan.Warnings.addf(m.name, "down until %s, because a volume or a selector allows no other node: %s", until,
			problem.Names(bound))
	}
	if len(alone) > 0 {
		r.plan.Warnings.addf(m.name, "down until a new pod is Ready, because there is no other replica: %s", problem.Names(alone))
	}
	return nil
}

// canMove reports whether a pod's selectors and volumes allow another Node that takes pods.
func (r *run) canMove(ctx context.Context, m *machine, pod kubeapi.Pod) (bool, error) {
	others := where(r.all, func(other *machine) bool { return other != m && other.takesPods() && pod.Allows(other.node) })
	for _, volume := range pod.Spec.Volumes {
		if volume.PersistentVolumeClaim.ClaimName == "" {
			continue
		}
		place, err := r.placeOf(ctx, pod.Metadata.Namespace, volume.PersistentVolumeClaim.ClaimName)
		if err != nil && !kubeapi.Is(err, http.StatusNotFound) {
			return false, err
		}
		others = where(others, func(other *machine) bool { return place.Allows(other.node) })
	}
	return len(others) > 0, nil
}

// placeOf returns the Nodes that can mount the volume of a claim.
func (r *run) placeOf(ctx context.Context, namespace, name string) (kubeapi.NodeSelector, error) {
	var claim struct{ Spec struct{ VolumeName string } }
	err := r.api.Get(ctx, "/api/v1/namespaces/"+namespace+"/persistentvolumeclaims/"+name, &claim)
	if err != nil || claim.Spec.VolumeName == "" {
		return kubeapi.NodeSelector{}, err
	}
	var volume struct {
		Spec struct {
			NodeAffinity struct{ Required kubeapi.NodeSelector }
		}
	}
	err = r.api.Get(ctx, "/api/v1/persistentvolumes/"+claim.Spec.VolumeName, &volume)
	return volume.Spec.NodeAffinity.Required, err
}
