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

// drainState is the state of one batch's drain.
type drainState struct {
	*Drainer
	drained []*session.Node
	// initialPods are the pods to evict, as listed at the start of the drain. A replacement that tolerates the cordon
	// may be scheduled on the same node, and is not evicted.
	initialPods []kubeapi.Pod
	// pinned is true for the UID of each pod that cannot run on any other node. These pods are evicted last, because
	// the replacements of other pods may depend on them, as an application depends on its database.
	pinned map[string]bool
	// failingJobs are the Jobs that would fail permanently after an eviction.
	failingJobs map[workload]bool
	// inProgress holds the workloads that still have a pod to evict, or a replacement to wait for. The counts are from
	// before the drain, minus the evicted pods whose downtime the plan has announced.
	inProgress workloadCounts
	// degraded lists the workloads that have lost Ready pods for no known reason.
	degraded []replicaComparison
	// lastMoveTime is the last time at which an unpinned pod was still being evicted or replaced.
	lastMoveTime time.Time
	// unplacedSince records when each workload first had an unschedulable replacement pod.
	unplacedSince map[workload]time.Time
	// maxGracePeriod is the longest termination grace period among the pods that are currently terminating.
	maxGracePeriod time.Duration
}

func (d *Drainer) newDrainState(ctx context.Context, machines session.Nodes, pods []kubeapi.Pod) (_ *drainState, err error) {
	state := &drainState{Drainer: d, drained: machines, initialPods: pods, pinned: map[string]bool{},
		unplacedSince: map[workload]time.Time{}}
	others := pick.Where(d.Nodes(), func(n *session.Node) bool { return !slices.Contains(machines, n) && CanAcceptPods(n, nil) })
	for _, pod := range pods {
		allowed, err := d.filterNodesForPod(ctx, pod, others)
		if err != nil {
			return nil, err
		}
		state.pinned[pod.Metadata.UID] = len(allowed) == 0 || d.workloads.stranded[pod.Metadata.UID]
	}
	if state.failingJobs, err = d.findJobsFailedByEviction(ctx, pods); err != nil {
		return nil, err
	}
	state.inProgress, err = d.workloads.trackWorkloads(ctx, machines, pods)
	return state, err
}

// listRemainingPods returns the initial pods that are still on the drained machines. It removes machines without such
// pods from d.drained.
func (d *drainState) listRemainingPods(ctx context.Context) (left []kubeapi.Pod, err error) {
	var open []*session.Node
	for _, n := range d.drained {
		pods, err := ListPodsToEvict(ctx, d.Session, n)
		if err != nil {
			return nil, err
		}
		pods = pick.Where(pods, func(p kubeapi.Pod) bool {
			return slices.ContainsFunc(d.initialPods, func(old kubeapi.Pod) bool { return old.Metadata.UID == p.Metadata.UID })
		})
		if len(pods) > 0 {
			open = append(open, n)
		}
		left = append(left, pods...)
	}
	d.drained = open
	return left, nil
}

// runEvictionRound evicts the pods that pass the safety checks. It returns an error while any pod remains, or has no
// Ready replacement. progress increases when a pod starts terminating, when a pod is gone, and when a workload has
// fully moved.
func (d *drainState) runEvictionRound(ctx context.Context) (progress int, err error) {
	pods, err := d.listRemainingPods(ctx)
	if err != nil {
		return 0, err
	}
	compared, err := d.workloads.counter.compareCounts(ctx, d.inProgress)
	if err != nil {
		return 0, err
	}
	states := d.classifyWorkloads(compared, countPodsByWorkload(pods))
	ending, obstacle := d.evictEligiblePods(ctx, pods, states)
	progress = 3*len(d.initialPods) - 2*len(pods) + ending - len(d.inProgress)
	return progress, cmp.Or(firstRegression(nil, d.degraded), obstacle)
}

// classifyWorkloads sets d.degraded, and removes the workloads that have fully moved from d.inProgress. A moved
// workload is no longer checked in this drain, because it may become unready again when the pinned pods are evicted.
func (d *drainState) classifyWorkloads(compared []replicaComparison, left workloadCounts) map[workload]*replicaComparison {
	states := map[workload]*replicaComparison{}
	d.degraded = nil
	for _, s := range compared {
		states[s.workload] = &s
		_, hasPodsLeft := left[s.workload]
		waits := s.missingReady() > 0 && s.isWaitingForNode() && d.workloads.awaitsUncordon
		if waits && d.unplacedSince[s.workload].IsZero() {
			d.unplacedSince[s.workload] = time.Now()
		}
		if waits && s.now.Ready == 0 { // the plan has announced the downtime of each workload with a single replica
			d.workloads.inOutage = true
		}
		switch {
		case s.missingReady() > 0 && !waits:
			d.degraded = append(d.degraded, s)
			d.lastMoveTime = time.Now()
		case !hasPodsLeft:
			delete(d.inProgress, s.workload)
		}
	}
	return states
}

// schedulingDelayPolls is how many poll intervals the drain waits before it evicts pods that cannot move to another
// node. In that time, the scheduler can place the replacements of the other pods, and disruption budgets can count
// them.
const schedulingDelayPolls = 5

// evictEligiblePods evicts each pod that passes the safety checks. It returns the number of terminating pods, and an
// error while any pod remains. A refused eviction does not delay the pods that cannot move. Longhorn, for example,
// allows the eviction of its own pod only after the pods that use its volumes are gone.
func (d *drainState) evictEligiblePods(ctx context.Context, pods []kubeapi.Pod, states map[workload]*replicaComparison) (int, error) {
	ending := pick.Where(pods, kubeapi.Pod.IsTerminating)
	d.maxGracePeriod = 0
	for _, pod := range ending {
		d.maxGracePeriod = max(d.maxGracePeriod, time.Duration(pod.Metadata.DeletionGracePeriodSeconds)*d.PollInterval)
	}
	if len(pods) == 0 {
		return 0, nil
	}
	pods = slices.Concat(slices.DeleteFunc(slices.Clone(pods), d.isPinned), pick.Where(pods, d.isPinned))
	obstacle := fmt.Errorf("the pod %s is still on %s", pods[0], pods[0].Spec.NodeName)
	quietSince := time.Now().Add(-schedulingDelayPolls * d.PollInterval)
	for _, pod := range pods {
		if d.isPinned(pod) && d.lastMoveTime.After(quietSince) {
			break
		}
		if !pod.IsTerminating() {
			state := states[workloadOf(pod)]
			if err := cmp.Or(d.checkEvictionAllowed(pod, state, ending), d.checkStatefulSetOrder(ctx, pod, state)); err != nil {
				obstacle = err
			} else if err := d.evict(ctx, pod, false); err != nil {
				obstacle = err
				continue
			} else {
				ending = append(ending, pod)
				d.recordEviction(pod, state)
			}
		}
		if !d.isPinned(pod) {
			d.lastMoveTime = time.Now()
		}
	}
	return len(ending), obstacle
}

func (d *drainState) isPinned(p kubeapi.Pod) bool { return d.pinned[p.Metadata.UID] }

// hasAnnouncedDowntime reports whether a pod cannot run on any other node, and the plan has announced its downtime.
func (d *drainState) hasAnnouncedDowntime(p kubeapi.Pod) bool {
	return d.isPinned(p) && d.announced[workloadOf(p)]
}

func (d *drainState) recordEviction(pod kubeapi.Pod, state *replicaComparison) {
	if state == nil || !isServing(pod) {
		return
	}
	state.now.Ready--
	d.workloads.counter.recordEviction(state.workload)
	if d.hasAnnouncedDowntime(pod) {
		state.before.Ready--
		d.inProgress.decrementReady(state.workload)
		d.workloads.inOutage = true
	}
}

// checkStatefulSetOrder returns an error if a StatefulSet would not recreate the pod, because a pod with a lower
// ordinal is not Ready.
func (d *drainState) checkStatefulSetOrder(ctx context.Context, pod kubeapi.Pod, state *replicaComparison) error {
	if state == nil {
		return nil
	}
	why, err := d.workloads.counter.explainOrderingBlock(ctx, pod, state.now, d.initialPods)
	if why != "" {
		return fmt.Errorf("%s\n  fix that pod, or scale the StatefulSet down", why)
	}
	return err
}

// checkEvictionAllowed returns nil if evicting the pod now is safe, or the user has accepted the downtime. state is
// nil for a pod that runs to completion, and for a workload without a Ready pod.
func (d *drainState) checkEvictionAllowed(pod kubeapi.Pod, state *replicaComparison, ending []kubeapi.Pod) error {
	w := workloadOf(pod)
	if d.failingJobs[w] && !d.announced[w] && !d.consent.Force {
		return unannouncedJobError(w)
	}
	if state == nil || !isServing(pod) {
		return nil
	}
	_, oneEnds := countPodsByWorkload(ending)[w]
	isLast := state.now.Ready <= 1 && min(state.before.Ready, max(state.expectedReady(), state.now.Wanted)) > 1
	unplacedSince, isUnplaced := d.unplacedSince[w]
	switch {
	case oneEnds && (state.now.Ready < state.before.Ready || d.hasAnnouncedDowntime(pod)):
		return fmt.Errorf("the pod %s waits until another pod of %s has terminated", pod, w)
	case isLast && !d.hasAnnouncedDowntime(pod):
		return fmt.Errorf("the pod %s is the last Ready one of %s, whose other pods have no node\n"+
			"  make room on other nodes, or lower -max-unavailable. To accept the downtime, add -no-drain", pod, w)
	case state.missingReady() == 0:
		return nil
	case isUnplaced && state.isWaitingForNode() && time.Since(unplacedSince) >= d.Timeout/2: // an autoscaler had time to add nodes
		return nil
	}
	return fmt.Errorf("the pod %s waits until %s has replaced its previous pod", pod, w)
}
