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
	// initialPods are the pods that it began with. A replacement that tolerates the cordon may come back, and stays.
	initialPods []kubeapi.Pod
	// pinned are the UIDs of the pods that no other node can take. They go last, because the replacements of the others may
	// need them to become Ready, as an application needs its database.
	pinned map[string]bool
	// failingJobs are the Jobs that an eviction would end permanently.
	failingJobs map[workload]bool
	// inProgress are the workloads that still have a pod to evict or a replacement to wait for. Their numbers are those before the
	// drain, without the pinned pods that are down as announced.
	inProgress workloadCounts
	// degraded are the workloads that miss pods without an explanation.
	degraded []replicaComparison
	// lastMoveTime is when a pod that is not pinned was last on its way.
	lastMoveTime time.Time
	// unplacedSince is when each workload first had a replacement without a node.
	unplacedSince map[workload]time.Time
	// maxGracePeriod is the longest time that a pod which ends now may take for that.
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

// listRemainingPods forgets the machines that have none of the first pods any more.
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

// runEvictionRound returns an error while a pod is left, or is not replaced. Its count grows with each pod that terminates or is
// gone, and with each workload that is done.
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

// classifyWorkloads finds the workloads that miss pods, and stops watching those that have moved. These may become unready again when
// the pinned pods go.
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
		if waits && s.now.Ready == 0 { // the plan names each workload with a single replica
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

// schedulingDelayPolls is how long a controller and the scheduler get to place a new pod, and a disruption budget to notice it.
const schedulingDelayPolls = 5

// evictEligiblePods returns how many pods are terminating, and an error while any pod is left. A refused eviction does not hold up
// the pinned pods, because Longhorn, for one, allows it only after the pods that use its volumes are gone.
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

// hasAnnouncedDowntime reports whether the plan says that a pod will be down, because no other node can take it.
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

// checkStatefulSetOrder returns an error for a pod that its StatefulSet would not recreate.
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

// checkEvictionAllowed returns nil if there is proof or consent that a pod may go now. state is nil for a pod that runs to completion,
// and for a workload without a Ready pod.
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
	case isUnplaced && state.isWaitingForNode() && time.Since(unplacedSince) >= d.Timeout/2: // an autoscaler has had its time
		return nil
	}
	return fmt.Errorf("the pod %s waits until %s has replaced its previous pod", pod, w)
}
