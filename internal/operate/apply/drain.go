package apply

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/operate/apply/kubeapi"
)

// cordonMark is on Nodes that gen apply has cordoned. Any other cordon is somebody else's, and stays.
const cordonMark = "muster-apply-cordoned"

func (m *machine) isCordoned() bool {
	for _, written := range m.node.Metadata.ManagedFields { // kubectl uncordon leaves the mark, and somebody may cordon later
		if decode.Inside(written.FieldsV1, "f:spec", "f:unschedulable") != nil && written.Manager != kubeapi.Manager {
			return false
		}
	}
	return m.node.Metadata.Annotations[cordonMark] != ""
}

// hasStandIn reports whether another machine has no taint that would keep this one's pods off.
func (r *run) hasStandIn(m *machine) bool {
	repels := func(t kubeapi.Taint) bool {
		return t.Effect != "PreferNoSchedule" && t.Key != "node.kubernetes.io/unschedulable" &&
			!slices.ContainsFunc(m.node.Spec.Taints, func(own kubeapi.Taint) bool { return own.Key == t.Key && own.Value == t.Value })
	}
	return slices.ContainsFunc(r.all, func(other *machine) bool {
		return other != m && other.node.Ready() && (!other.node.Spec.Unschedulable || other.isCordoned()) &&
			!slices.ContainsFunc(other.node.Spec.Taints, repels)
	})
}

// evictable returns the pods that a drain has to move.
func (r *run) evictable(ctx context.Context, m *machine) ([]kubeapi.Pod, error) {
	pods, err := r.podsOn(ctx, m)
	return where(pods, func(p kubeapi.Pod) bool {
		kind := p.Controller().Kind
		return kind != "DaemonSet" && kind != "Node" && !p.Ended() && p.Metadata.Labels[nameLabel] != podName
	}), err
}

// evict leaves the decision to the API server, which knows the disruption budgets.
func (r *run) evict(ctx context.Context, pod kubeapi.Pod, query string) error {
	if pod.Metadata.DeletionTimestamp != "" {
		return nil
	}
	if pod.Controller().Kind == "" {
		return fmt.Errorf("the pod %s has no controller, so a drain would end it for good", pod)
	}
	err := r.api.Do(ctx, http.MethodPost, pod.Path()+"/eviction"+query, object{"apiVersion": "policy/v1", "kind": "Eviction",
		"metadata": object{"name": pod.Metadata.Name}, "deleteOptions": object{"preconditions": object{"uid": pod.Metadata.UID}}}, nil)
	if err == nil || kubeapi.Is(err, http.StatusNotFound) || kubeapi.Is(err, http.StatusConflict) {
		return nil
	}
	return fmt.Errorf("the pod %s cannot be evicted: %w", pod, err)
}

// checkDrains tries each eviction as a dry run.
func (r *run) checkDrains(ctx context.Context) error {
	obstacles := &r.plan.Refusals
	if slices.ContainsFunc(r.machines, (*machine).isCordoned) { // the missing replicas may wait for that very machine
		obstacles = &r.plan.Warnings
	}
	for _, m := range where(r.machines, func(m *machine) bool { return m.drains }) {
		pods, err := r.evictable(ctx, m)
		if err != nil {
			return err
		}
		var scratch []string
		for _, pod := range pods {
			if err := r.evict(ctx, pod, "?dryRun=All"); err != nil {
				obstacles.addf(m.name, "%v: change that, or add -no-drain", err)
			}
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
	return nil
}

// drain moves one pod of each controller at a time, so that a service without a disruption budget keeps a replica.
// It returns how many Ready pods each controller had.
func (r *run) drain(ctx context.Context, m *machine) (replicas, error) {
	if !m.node.Spec.Unschedulable {
		err := r.api.Patch(ctx, m.path(), object{"metadata": object{"annotations": object{cordonMark: "true"}},
			"spec": object{"unschedulable": true}})
		if err != nil {
			return nil, err
		}
	}
	pods, err := r.evictable(ctx, m)
	if err != nil || len(pods) == 0 && m.isCordoned() {
		return nil, err
	}
	r.say("  %s: drain", m.name)
	before := replicas{}
	for _, pod := range pods {
		before[workloadOf(pod)] = 0
	}
	if before, err = r.count(ctx, before); err != nil {
		return nil, err
	}
	hurry := time.Now().Add(r.Timeout / 2) // a replacement may have no other place than this machine
	return before, r.await(ctx, r.Timeout, func() error { return r.evictSome(ctx, m, pods, before, time.Now().After(hurry)) })
}

// evictSome returns an error while the machine has one of the pods that the drain began with. A replacement that
// tolerates the cordon may come back, and stays.
func (r *run) evictSome(ctx context.Context, m *machine, first []kubeapi.Pod, before replicas, hurry bool) error {
	pods, err := r.evictable(ctx, m)
	pods = where(pods, func(p kubeapi.Pod) bool {
		return slices.ContainsFunc(first, func(old kubeapi.Pod) bool { return old.Metadata.UID == p.Metadata.UID })
	})
	if err != nil || len(pods) == 0 {
		return err
	}
	now, err := r.count(ctx, before)
	if err != nil {
		return err
	}
	obstacle := fmt.Errorf("the pod %s is still on %s", pods[0], m.name)
	for _, pod := range pods {
		w := workloadOf(pod)
		if pod.Ready() && now[w] < before[w] && !hurry {
			continue
		}
		if err := r.evict(ctx, pod, ""); err != nil {
			obstacle = err
		} else if pod.Ready() {
			now[w]--
		}
	}
	return obstacle
}

type workload struct{ namespace, kind, name string }

// replicas counts Ready pods.
type replicas map[workload]int

func workloadOf(p kubeapi.Pod) workload {
	return workload{p.Metadata.Namespace, p.Controller().Kind, p.Controller().Name}
}

func (r *run) count(ctx context.Context, of replicas) (replicas, error) {
	now, read := replicas{}, map[string]bool{}
	for w := range of {
		if read[w.namespace] {
			continue
		}
		read[w.namespace] = true
		pods, err := kubeapi.List[kubeapi.Pod](ctx, r.api, "/api/v1/namespaces/"+w.namespace+"/pods")
		if err != nil {
			return nil, err
		}
		for _, pod := range where(pods, kubeapi.Pod.Ready) {
			if _, asked := of[workloadOf(pod)]; asked {
				now[workloadOf(pod)]++
			}
		}
	}
	return now, nil
}

// awaitReplicas keeps the next drain from taking a service's last replica. It is no failure if some stay away, because
// their controller may have been scaled down.
func (r *run) awaitReplicas(ctx context.Context, before replicas) error {
	return r.awaitOrWarn(ctx, r.Timeout, func() error {
		now, err := r.count(ctx, before)
		for w, had := range before {
			if err == nil && now[w] < had && w.kind != "Job" {
				return fmt.Errorf("the %s %s/%s has %d Ready pods, and had %d", w.kind, w.namespace, w.name, now[w], had)
			}
		}
		return err
	})
}

// awaitOrWarn fails only if the run is stopped.
func (r *run) awaitOrWarn(ctx context.Context, limit time.Duration, check func() error) error {
	if err := r.await(ctx, limit, check); err != nil && ctx.Err() == nil {
		r.say("  warning: %v", err)
	}
	return context.Cause(ctx)
}

// uncordon also works after Ctrl+C.
func (r *run) uncordon(ctx context.Context, m *machine) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if err := r.refresh(ctx, m); err != nil || !m.isCordoned() {
		return err
	}
	if _, err := r.holds(ctx); err != nil {
		return err
	}
	r.say("  %s: uncordon", m.name)
	return r.api.Patch(ctx, m.path(),
		object{"metadata": object{"annotations": object{cordonMark: nil}}, "spec": object{"unschedulable": nil}})
}
