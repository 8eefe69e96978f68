package rolling

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// Forecast writes into a plan what drains will cost, and what may hold them up.
type Forecast struct {
	*session.Session
	drainer *Drainer
	plan    *session.Plan
	visited session.Nodes
	// counted lets the plan read each list once.
	counted map[source]replicas
}

// Forecast returns the one for all drains of a plan. visited is as for TakesPods.
func (d *Drainer) Forecast(plan *session.Plan, visited session.Nodes) *Forecast {
	return &Forecast{Session: d.Session, drainer: d, plan: plan, visited: visited, counted: map[source]replicas{}}
}

func (f *Forecast) takesPods(n *session.Node) bool { return TakesPods(n, f.visited) }

// Drain is for a machine that takes pods again afterwards.
func (f *Forecast) Drain(ctx context.Context, n *session.Node) error {
	pods, err := Evictable(ctx, f.Session, n)
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, kubeapi.Pod.Ending)
	if err := f.tryEvictions(ctx, n, pods); err != nil {
		return err
	}
	if _, err := f.checkOutages(ctx, n, pods, "the machine is uncordoned"); err != nil {
		return err
	}
	f.warnOfEmptyDirs(n, pods)
	return nil
}

// LastDrain is for a machine that leaves the cluster.
func (f *Forecast) LastDrain(ctx context.Context, n *session.Node) error {
	pods, err := Evictable(ctx, f.Session, n)
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, kubeapi.Pod.Ending)
	if len(pods) > 0 && !slices.ContainsFunc(Alternatives(f.Nodes(), n, pods), f.takesPods) {
		f.plan.Warnings.Add(n.Name, "no other machine takes its pods, so they stay Pending")
	}
	f.warnOfEmptyDirs(n, pods)
	if err := f.tryEvictions(ctx, n, pods); err != nil {
		return err
	}
	f.drainer.stranded, err = f.checkOutages(ctx, n, pods, "a node suits them, or you delete the claims of their local volumes")
	return err
}

func (f *Forecast) warnOfEmptyDirs(n *session.Node, pods []kubeapi.Pod) {
	var scratch []string
	for _, pod := range pods {
		for _, volume := range pod.Spec.Volumes {
			if volume.EmptyDir != nil {
				scratch = append(scratch, pod.String())
			}
		}
	}
	if len(scratch) > 0 {
		f.plan.Warnings.Addf(n.Name, "the drain deletes the emptyDir volumes of %s", problem.Names(slices.Compact(scratch)))
	}
}

// tryEvictions makes dry runs. A refusal is only a warning, because the node is not cordoned yet.
func (f *Forecast) tryEvictions(ctx context.Context, n *session.Node, pods []kubeapi.Pod) error {
	for _, pod := range pods {
		if f.drainer.isBare(pod) {
			f.plan.Refusals.Add(n.Name, errBare(pod).Error())
			continue
		}
		if pod.Controller().Kind == "" {
			f.plan.Changes.Addf(n.Name, "the drain permanently deletes the pod %s", pod)
		}
		err := f.drainer.evict(ctx, pod, true)
		var refusal *kubeapi.Status
		if errors.As(err, &refusal) {
			outcome := "the run stops at this drain"
			if f.drainer.consent.Force {
				outcome = "-force deletes it"
			}
			f.plan.Warnings.Addf(n.Name, "the pod %s cannot be evicted now: %v\nunless that changes after the cordon, %s after %s", pod,
				refusal, outcome, f.Timeout)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkOutages names the pods that no other machine can take, and the controllers that have no other Ready pod. It
// returns the former.
func (f *Forecast) checkOutages(ctx context.Context, n *session.Node, pods []kubeapi.Pod, until string) ([]string, error) {
	if err := f.drainer.census.learn(ctx, pods); err != nil {
		return nil, err
	}
	everywhere, err := f.drainer.census.countCached(ctx, workloadsOf(pods), f.counted)
	if err != nil {
		return nil, err
	}
	others := pick.Where(f.Nodes(), func(other *session.Node) bool { return other != n && f.takesPods(other) })
	var bound, alone []string
	for _, pod := range pick.Where(pods, kubeapi.Pod.Ready) {
		w := workloadOf(pod)
		if !w.isLongRunning() {
			continue
		}
		moves, err := f.drainer.canMove(ctx, pod, others)
		switch {
		case err != nil:
			return nil, err
		case !moves:
			bound = append(bound, pod.String())
		case everywhere[w].Ready == 1:
			alone = append(alone, pod.String())
		}
	}
	if len(bound) > 0 {
		f.plan.Warnings.Addf(n.Name, "down until %s, because a volume, a selector or a taint allows no other node: %s", until,
			problem.Names(bound))
	}
	if len(alone) > 0 {
		f.plan.Warnings.Addf(n.Name, "down until a new pod is Ready, because there is no other replica: %s", problem.Names(alone))
	}
	return bound, nil
}

// canMove reports whether a pod's selectors, tolerations and volumes allow one of the other Nodes.
func (d *Drainer) canMove(ctx context.Context, pod kubeapi.Pod, others session.Nodes) (bool, error) {
	others = pick.Where(others, func(other *session.Node) bool { return pod.Fits(other.Object) })
	for _, volume := range pod.Spec.Volumes {
		if volume.PersistentVolumeClaim.ClaimName == "" {
			continue
		}
		place, err := d.placeOf(ctx, pod.Metadata.Namespace, volume.PersistentVolumeClaim.ClaimName)
		if err != nil && !kubeapi.Is(err, http.StatusNotFound) {
			return false, err
		}
		others = pick.Where(others, func(other *session.Node) bool { return place.Allows(other.Object) })
	}
	return len(others) > 0, nil
}

// placeOf returns the Nodes that can mount the volume of a claim.
func (d *Drainer) placeOf(ctx context.Context, namespace, name string) (kubeapi.NodeSelector, error) {
	var claim struct{ Spec struct{ VolumeName string } }
	err := d.API.Get(ctx, "/api/v1/namespaces/"+namespace+"/persistentvolumeclaims/"+name, &claim)
	if err != nil || claim.Spec.VolumeName == "" {
		return kubeapi.NodeSelector{}, err
	}
	var volume struct {
		Spec struct {
			NodeAffinity struct{ Required kubeapi.NodeSelector }
		}
	}
	err = d.API.Get(ctx, "/api/v1/persistentvolumes/"+claim.Spec.VolumeName, &volume)
	return volume.Spec.NodeAffinity.Required, err
}
