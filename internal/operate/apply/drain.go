package apply

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"muster/internal/operate/apply/kubeapi"
	"muster/internal/rendezvous"
)

// cordonMark is on Nodes that gen apply has cordoned. Any other cordon is somebody else's, and stays.
const cordonMark = rendezvous.CordonAnnotation

func (m *machine) isCordoned() bool {
	for _, writer := range m.node.Metadata.Writers("f:spec", "f:unschedulable") {
		if writer != kubeapi.Manager { // kubectl uncordon leaves the mark, and somebody may cordon later
			return false
		}
	}
	return m.node.Metadata.Annotations[cordonMark] != ""
}

// hasOtherSchedulableNode reports whether a machine that is not drained too has no taint that would keep this one's pods off.
func (r *run) hasOtherSchedulableNode(m *machine, drained ...*machine) bool {
	return slices.ContainsFunc(r.all, func(other *machine) bool {
		return other != m && other.takesPods() && !slices.ContainsFunc(other.node.Spec.Taints, m.isRepelledBy) &&
			!slices.Contains(drained, other)
	})
}

func (m *machine) isRepelledBy(t kubeapi.Taint) bool {
	return t.Effect != "PreferNoSchedule" && t.Key != "node.kubernetes.io/unschedulable" &&
		!slices.ContainsFunc(m.node.Spec.Taints, func(own kubeapi.Taint) bool { return own.Key == t.Key && own.Value == t.Value })
}

// isOfCondition reports whether Kubernetes gives a Node the taint only while it is unwell.
func isOfCondition(t kubeapi.Taint) bool {
	return strings.HasPrefix(t.Key, "node.kubernetes.io/") || strings.HasPrefix(t.Key, "node.cloudprovider.kubernetes.io/")
}

// mayDrain is false if no other machine takes a machine's pods. It refuses the run if one would, but is out of service.
func (r *run) mayDrain(m *machine) bool {
	if r.hasOtherSchedulableNode(m) {
		return true
	}
	repels := func(t kubeapi.Taint) bool { return m.isRepelledBy(t) && !isOfCondition(t) }
	away := where(r.all, func(other *machine) bool { return other != m && !slices.ContainsFunc(other.node.Spec.Taints, repels) })
	if len(away) > 0 {
		r.plan.Refusals.addf(m.name, "its pods could only move to nodes that are cordoned or unhealthy: uncordon or mend %s, or add "+
			"-no-drain, which stops pods whatever their disruption budgets say", namesOf(away))
	}
	return len(away) > 0
}

// takesPods reports whether a machine is Ready, and has no cordon that outlasts the run.
func (m *machine) takesPods() bool {
	return m.node.Ready() && (!m.node.Spec.Unschedulable || m.isCordoned())
}

// evictable returns the pods that a drain has to move.
func (r *run) evictable(ctx context.Context, m *machine) ([]kubeapi.Pod, error) {
	_, others, err := r.sortPods(ctx, m)
	return where(others, func(p kubeapi.Pod) bool {
		return p.Controller().Kind != "Node" && !p.Ended() && p.Metadata.Labels[nameLabel] != podName
	}), err
}

// isBare reports whether an eviction would end a pod for good, and nobody has accepted that.
func (r *run) isBare(pod kubeapi.Pod) bool {
	accepted := r.forcesDrain || slices.Contains(r.Evict, pod.String())
	return pod.Controller().Kind == "" && pod.Metadata.DeletionTimestamp == "" && !accepted
}

func errBare(pod kubeapi.Pod) error {
	return fmt.Errorf("the pod %s has no controller, so a drain would end it for good: delete it, or add -evict %[1]s", pod)
}

// evict leaves the decision to the API server, which knows the disruption budgets and the webhooks.
func (r *run) evict(ctx context.Context, pod kubeapi.Pod, dryRun bool) error {
	if r.isBare(pod) {
		return errBare(pod)
	}
	err := r.api.Evict(ctx, pod, dryRun)
	// The conflict is that of a new pod with the same name.
	goesAnyway := kubeapi.Is(err, http.StatusNotFound) || kubeapi.Is(err, http.StatusConflict) || kubeapi.Has(err, "NamespaceTerminating")
	if err == nil || goesAnyway {
		return nil
	}
	return fmt.Errorf("the pod %s cannot be evicted: %w", pod, err)
}

// drainage is the state of one batch's drain.
type drainage struct {
	*run
	drained []*machine
	// first are the pods that it began with. A replacement that tolerates the cordon may come back, and stays.
	first  []kubeapi.Pod
	before replicas
	// evicted has the time at which each controller has lost a pod last.
	evicted map[workload]time.Time
	// unreplaced are the controllers for whose new pods the drain has waited in vain.
	unreplaced map[workload]bool
	// grace is the longest time that a pod which ends now may take for that.
	grace time.Duration
}

// drain cordons first, because operators such as Longhorn and CloudNativePG give way only then. It moves one pod of
// each controller at a time, so that a service without a disruption budget keeps a replica. It returns how many Ready
// pods each controller had.
func (r *run) drain(ctx context.Context, machines ...*machine) (replicas, error) {
	if err := atOnce(r.cordon)(ctx, machines); err != nil {
		return nil, err
	}
	var pods []kubeapi.Pod
	for _, m := range machines {
		own, err := r.evictable(ctx, m)
		if err != nil {
			return nil, err
		}
		if len(own) > 0 || !m.isCordoned() {
			r.sayStep(m, "drain")
		}
		pods = append(pods, own...)
	}
	if len(pods) == 0 {
		return nil, nil
	}
	if err := r.awaitReconnects(ctx); err != nil {
		return nil, err
	}
	d := &drainage{run: r, drained: machines, first: pods, evicted: map[workload]time.Time{}, unreplaced: map[workload]bool{}}
	for _, pod := range pods {
		d.evicted[workloadOf(pod)] = time.Now()
	}
	var err error
	if d.before, err = r.count(ctx, workloadsOf(pods)); err != nil {
		return nil, err
	}
	limit := func() time.Duration { return r.Timeout + d.grace }
	return d.before, r.awaitProgress(ctx, limit, func() (int, error) { return d.evictSome(ctx) })
}

func (r *run) cordon(ctx context.Context, m *machine) error {
	if m.node.Spec.Unschedulable {
		return nil
	}
	return r.api.Patch(ctx, m.path(), object{"metadata": object{"annotations": object{cordonMark: "true"}},
		"spec": object{"unschedulable": true}})
}

// podsLeft forgets the machines that have none of the first pods any more.
func (d *drainage) podsLeft(ctx context.Context) (left []kubeapi.Pod, err error) {
	var open []*machine
	for _, m := range d.drained {
		pods, err := d.evictable(ctx, m)
		if err != nil {
			return nil, err
		}
		pods = where(pods, func(p kubeapi.Pod) bool {
			return slices.ContainsFunc(d.first, func(old kubeapi.Pod) bool { return old.Metadata.UID == p.Metadata.UID })
		})
		if len(pods) > 0 {
			open = append(open, m)
		}
		left = append(left, pods...)
	}
	d.drained = open
	return left, nil
}

// evictSome counts the pods that are ending once, and those that have gone twice. It returns an error while any is
// left.
func (d *drainage) evictSome(ctx context.Context) (progress int, err error) {
	pods, err := d.podsLeft(ctx)
	if err != nil || len(pods) == 0 {
		return 0, err
	}
	now, err := d.count(ctx, d.before)
	if err != nil {
		return 0, err
	}
	ending := where(pods, isEnding)
	d.grace = 0
	for _, pod := range ending {
		d.grace = max(d.grace, time.Duration(pod.Metadata.DeletionGracePeriodSeconds)*d.Pause)
	}
	obstacle := fmt.Errorf("the pod %s is still on %s", pods[0], pods[0].Spec.NodeName)
	for _, pod := range pods {
		w := workloadOf(pod)
		if isEnding(pod) || (pod.Ready() && !d.maySpare(w, now[w], ending)) {
			continue
		}
		if err := d.evict(ctx, pod, false); err != nil {
			obstacle = err
			continue
		}
		ending = append(ending, pod)
		if pod.Ready() {
			now[w]--
			d.evicted[w] = time.Now()
		}
	}
	return 2*(len(d.first)-len(pods)) + len(ending), obstacle
}

func isEnding(pod kubeapi.Pod) bool { return pod.Metadata.DeletionTimestamp != "" }

// maySpare reports whether a controller may lose another of its Ready pods. A replacement may have no other place than
// this machine, so the drain waits for it only for a while: once, and again before the controller's last pod.
func (d *drainage) maySpare(w workload, ready int, ending []kubeapi.Pod) bool {
	if ready >= d.before[w] || w.kind == "" {
		return true
	}
	if _, oneEnds := workloadsOf(ending)[w]; oneEnds {
		return false
	}
	waited := time.Since(d.evicted[w]) >= d.Timeout/2
	d.unreplaced[w] = d.unreplaced[w] || waited
	return waited || (d.unreplaced[w] && ready > 1)
}

type workload struct{ namespace, kind, name string }

// replicas counts Ready pods.
type replicas map[workload]int

func workloadOf(p kubeapi.Pod) workload {
	return workload{p.Metadata.Namespace, p.Controller().Kind, p.Controller().Name}
}

func (w workload) String() string { return "the " + w.kind + " " + w.namespace + "/" + w.name }

// workloadsOf counts the Ready ones among some pods.
func workloadsOf(pods []kubeapi.Pod) replicas {
	all := replicas{}
	for _, pod := range pods {
		all[workloadOf(pod)] = 0
	}
	for _, pod := range where(pods, kubeapi.Pod.Ready) {
		all[workloadOf(pod)]++
	}
	return all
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
			if err == nil && now[w] < had && w.kind != "Job" && w.kind != "" {
				return fmt.Errorf("%s has %d Ready pods, and had %d", w, now[w], had)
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
	r.sayStep(m, "uncordon")
	return r.api.Patch(ctx, m.path(),
		object{"metadata": object{"annotations": object{cordonMark: nil}}, "spec": object{"unschedulable": nil}})
}
