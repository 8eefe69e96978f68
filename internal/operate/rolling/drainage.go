package rolling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// drainage is the state of one batch's drain.
type drainage struct {
	*Drainer
	drained []*session.Node
	// first are the pods that it began with. A replacement that tolerates the cordon may come back, and stays.
	first []kubeapi.Pod
	// pinned are the UIDs of the pods that no other node can take. They go last, because the replacements of the others may
	// need them to become Ready, as an application needs its database.
	pinned map[string]bool
	// failingJobs are the Jobs that an eviction would end permanently.
	failingJobs map[workload]bool
	// open are the workloads that still have a pod to evict or a replacement to wait for. Their numbers are those before the
	// drain, without the pinned pods that are down as announced.
	open replicas
	// short are the workloads that miss pods without an explanation.
	short []shortfall
	// moved is when a pod that is not pinned was last on its way.
	moved time.Time
	// unplacedSince is when each workload first had a replacement without a node.
	unplacedSince map[workload]time.Time
	// grace is the longest time that a pod which ends now may take for that.
	grace time.Duration
}

func (d *Drainer) newDrainage(ctx context.Context, machines session.Nodes, pods []kubeapi.Pod) (_ *drainage, err error) {
	state := &drainage{Drainer: d, drained: machines, first: pods, pinned: map[string]bool{}, unplacedSince: map[workload]time.Time{}}
	others := pick.Where(d.Nodes(), func(n *session.Node) bool { return !slices.Contains(machines, n) && TakesPods(n, nil) })
	for _, pod := range pods {
		allowed, err := d.nodesFor(ctx, pod, others)
		if err != nil {
			return nil, err
		}
		state.pinned[pod.Metadata.UID] = len(allowed) == 0 || d.workloads.stranded[pod.Metadata.UID]
	}
	if state.failingJobs, err = d.failingJobs(ctx, pods); err != nil {
		return nil, err
	}
	state.open, err = d.workloads.record(ctx, machines, pods)
	return state, err
}

// podsLeft forgets the machines that have none of the first pods any more.
func (d *drainage) podsLeft(ctx context.Context) (left []kubeapi.Pod, err error) {
	var open []*session.Node
	for _, n := range d.drained {
		pods, err := Evictable(ctx, d.Session, n)
		if err != nil {
			return nil, err
		}
		pods = pick.Where(pods, func(p kubeapi.Pod) bool {
			return slices.ContainsFunc(d.first, func(old kubeapi.Pod) bool { return old.Metadata.UID == p.Metadata.UID })
		})
		if len(pods) > 0 {
			open = append(open, n)
		}
		left = append(left, pods...)
	}
	d.drained = open
	return left, nil
}

// advance returns an error while a pod is left, or is not replaced. Its count grows with each pod that terminates or is
// gone, and with each workload that is done.
func (d *drainage) advance(ctx context.Context) (progress int, err error) {
	pods, err := d.podsLeft(ctx)
	if err != nil {
		return 0, err
	}
	compared, err := d.workloads.census.compare(ctx, d.open)
	if err != nil {
		return 0, err
	}
	states := d.judge(compared, workloadsOf(pods))
	ending, obstacle := d.evictSome(ctx, pods, states)
	progress = 3*len(d.first) - 2*len(pods) + ending - len(d.open)
	return progress, cmp.Or(summarize(nil, d.short), obstacle)
}

// judge finds the workloads that miss pods, and stops watching those that have moved. These may become unready again when
// the pinned pods go.
func (d *drainage) judge(compared []shortfall, left replicas) map[workload]*shortfall {
	states := map[workload]*shortfall{}
	d.short = nil
	for _, s := range compared {
		states[s.workload] = &s
		_, hasPodsLeft := left[s.workload]
		waits := s.missing() > 0 && s.waitsForNode() && d.workloads.awaitsUncordon
		if waits && d.unplacedSince[s.workload].IsZero() {
			d.unplacedSince[s.workload] = time.Now()
		}
		if waits && s.now.Ready == 0 { // the plan names each workload with a single replica
			d.workloads.inOutage = true
		}
		switch {
		case s.missing() > 0 && !waits:
			d.short = append(d.short, s)
			d.moved = time.Now()
		case !hasPodsLeft:
			delete(d.open, s.workload)
		}
	}
	return states
}

// settlePauses is how long a controller and the scheduler get to place a new pod, and a disruption budget to notice it.
const settlePauses = 5

// evictSome returns how many pods are terminating, and an error while any pod is left. A refused eviction does not hold up
// the pinned pods, because Longhorn, for one, allows it only after the pods that use its volumes are gone.
func (d *drainage) evictSome(ctx context.Context, pods []kubeapi.Pod, states map[workload]*shortfall) (int, error) {
	ending := pick.Where(pods, kubeapi.Pod.Ending)
	d.grace = 0
	for _, pod := range ending {
		d.grace = max(d.grace, time.Duration(pod.Metadata.DeletionGracePeriodSeconds)*d.Pause)
	}
	if len(pods) == 0 {
		return 0, nil
	}
	pods = slices.Concat(slices.DeleteFunc(slices.Clone(pods), d.isPinned), pick.Where(pods, d.isPinned))
	obstacle := fmt.Errorf("the pod %s is still on %s", pods[0], pods[0].Spec.NodeName)
	quietSince := time.Now().Add(-settlePauses * d.Pause)
	for _, pod := range pods {
		if d.isPinned(pod) && d.moved.After(quietSince) {
			break
		}
		if !pod.Ending() {
			state := states[workloadOf(pod)]
			if err := cmp.Or(d.whyKept(pod, state, ending), d.checkOrder(ctx, pod, state)); err != nil {
				obstacle = err
			} else if err := d.evict(ctx, pod, false); err != nil {
				obstacle = err
				continue
			} else {
				ending = append(ending, pod)
				d.noteEviction(pod, state)
			}
		}
		if !d.isPinned(pod) {
			d.moved = time.Now()
		}
	}
	return len(ending), obstacle
}

func (d *drainage) isPinned(p kubeapi.Pod) bool { return d.pinned[p.Metadata.UID] }

// isAnnounced reports whether the plan says that a pod will be down, because no other node can take it.
func (d *drainage) isAnnounced(p kubeapi.Pod) bool {
	return d.isPinned(p) && d.announced[workloadOf(p)]
}

func (d *drainage) noteEviction(pod kubeapi.Pod, state *shortfall) {
	if state == nil || !isServing(pod) {
		return
	}
	state.now.Ready--
	d.workloads.census.noteEviction(state.workload)
	if d.isAnnounced(pod) {
		state.before.Ready--
		d.open.subtractReady(state.workload)
		d.workloads.inOutage = true
	}
}

// checkOrder returns an error for a pod that its StatefulSet would not recreate.
func (d *drainage) checkOrder(ctx context.Context, pod kubeapi.Pod, state *shortfall) error {
	if state == nil {
		return nil
	}
	why, err := d.workloads.census.whyNotRecreated(ctx, pod, state.now, d.first)
	if why != "" {
		return fmt.Errorf("%s\n  fix that pod, or scale the StatefulSet down", why)
	}
	return err
}

// whyKept returns nil if there is proof or consent that a pod may go now. state is nil for a pod that runs to completion,
// and for a workload without a Ready pod.
func (d *drainage) whyKept(pod kubeapi.Pod, state *shortfall, ending []kubeapi.Pod) error {
	w := workloadOf(pod)
	if d.failingJobs[w] && !d.announced[w] && !d.consent.Force {
		return errUnannouncedJob(w)
	}
	if state == nil || !isServing(pod) {
		return nil
	}
	_, oneEnds := workloadsOf(ending)[w]
	isLast := state.now.Ready <= 1 && min(state.before.Ready, max(state.expected(), state.now.Wanted)) > 1
	unplacedSince, isUnplaced := d.unplacedSince[w]
	switch {
	case oneEnds && (state.now.Ready < state.before.Ready || d.isAnnounced(pod)):
		return fmt.Errorf("the pod %s waits until another pod of %s has terminated", pod, w)
	case isLast && !d.isAnnounced(pod):
		return fmt.Errorf("the pod %s is the last Ready one of %s, whose other pods have no node\n"+
			"  make room on other nodes, or lower -max-unavailable. To accept the downtime, add -no-drain", pod, w)
	case state.missing() == 0:
		return nil
	case isUnplaced && state.waitsForNode() && time.Since(unplacedSince) >= d.Timeout/2: // an autoscaler has had its time
		return nil
	}
	return fmt.Errorf("the pod %s waits until %s has replaced its previous pod", pod, w)
}
