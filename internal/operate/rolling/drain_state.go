package rolling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// drainState is the state of one batch's drain.
type drainState struct {
	*Drainer
	// machines are those of the batch that still have a pod to evict.
	machines session.Nodes
	// initialPods are the pods to evict, as listed at the start of the drain. A replacement that tolerates the cordon
	// may be scheduled on the same node, and is not evicted.
	initialPods []kubeapi.Pod
	// pinned is true for the UID of each pod that cannot run on any other node. These pods are evicted last, because
	// the replacements of other pods may depend on them, as an application depends on its database.
	pinned map[string]bool
	// moving holds the owners that still have a pod to evict, or a replacement to wait for.
	moving map[group]*ownerMove
	// degraded lists the owners that lack pods for no known reason.
	degraded []replicaComparison
	// lastMoveTime is the last time at which an unpinned pod was still being evicted or replaced.
	lastMoveTime time.Time
	// maxGracePeriod is the longest termination grace period among the pods that are currently terminating.
	maxGracePeriod time.Duration
}

// ownerMove is the progress of one owner in a drain.
type ownerMove struct {
	replicaComparison
	// replaced counts the evicted pods that need a replacement now. parked counts those that the plan allows to wait
	// for their node.
	replaced, parked int
}

func (d *Drainer) newDrainState(ctx context.Context, machines session.Nodes, pods []kubeapi.Pod) (*drainState, error) {
	state := &drainState{Drainer: d, machines: machines, initialPods: pods, pinned: map[string]bool{}, moving: map[group]*ownerMove{}}
	others := pick.Where(d.Nodes(), func(n *session.Node) bool { return !slices.Contains(machines, n) && CanAcceptPods(n, nil) })
	for _, pod := range pods {
		allowed, err := d.filterNodesForPod(ctx, pod, others)
		if err != nil {
			return nil, err
		}
		state.pinned[pod.Metadata.UID] = len(allowed) == 0 || d.workloads.stranded[pod.Metadata.UID]
	}
	return state, state.addMoves(ctx, pods)
}

// addMoves starts to track the owners of the serving pods that have no move yet.
func (d *drainState) addMoves(ctx context.Context, pods []kubeapi.Pod) error {
	pods = pick.Where(pods, func(p kubeapi.Pod) bool { return hasOwner(p) && isServing(p) && d.moving[d.ownerOf(p)] == nil })
	if err := d.workloads.trackOwners(ctx, d.machines, pods); err != nil {
		return err
	}
	for _, pod := range pods {
		d.moving[d.ownerOf(pod)] = &ownerMove{}
	}
	return nil
}

// listRemainingPods returns the initial pods that are still on the drained machines.
func (d *drainState) listRemainingPods(ctx context.Context) (left []kubeapi.Pod, err error) {
	var open session.Nodes
	for _, n := range d.machines {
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
	d.machines = open
	return left, nil
}

// runEvictionRound evicts the pods that pass the safety checks. It returns an error while any pod remains, or has no
// Ready replacement. progress increases when a pod starts terminating, when a pod is gone, and when an owner has fully
// moved.
func (d *drainState) runEvictionRound(ctx context.Context) (progress int, err error) {
	pods, err := d.listRemainingPods(ctx)
	if err != nil {
		return 0, err
	}
	if err := d.addMoves(ctx, pods); err != nil {
		return 0, err
	}
	if err := d.readMoves(ctx, pods); err != nil {
		return 0, err
	}
	ending, obstacle := d.evictEligiblePods(ctx, pods)
	progress = 3*len(d.initialPods) - 2*len(pods) + ending - len(d.moving)
	return progress, cmp.Or(firstRegression(nil, d.degraded), obstacle)
}

// readMoves counts the pods of the moving owners, sets d.degraded, and removes the owners that have fully moved.
func (d *drainState) readMoves(ctx context.Context, left []kubeapi.Pod) (err error) {
	l := d.workloads
	d.degraded = nil
	for _, owner := range sortedGroups(d.moving) {
		move := d.moving[owner]
		move.replicaComparison, err = l.compare(ctx, owner, l.before[owner])
		if err != nil {
			return err
		}
		s := move.replicaComparison
		if l.awaitsUncordon { // in a removal, the tracked counts lack the parked pods already
			s.before.Ready -= move.parked
		}
		if s.missingReady() > 0 && !(l.awaitsUncordon && s.isWaitingForNode()) {
			d.degraded = append(d.degraded, s)
			d.lastMoveTime = time.Now()
			continue
		}
		if s.missingReady() > 0 && s.now.Ready == 0 { // its only pod waits for the uncordon, and others may depend on it
			l.down[owner] = true
		}
		if !slices.ContainsFunc(left, func(p kubeapi.Pod) bool { return d.ownerOf(p) == owner }) {
			delete(d.moving, owner)
		}
	}
	return nil
}

// settleSeconds is how long the drain waits before it evicts the pinned pods. In that time, the scheduler can place the
// replacements of the other pods, and disruption budgets can count them.
const settleSeconds = 5

// evictEligiblePods evicts each pod that passes the safety checks. It returns the number of terminating pods, and an
// error while any pod remains. A refused eviction does not delay the pinned pods. Longhorn, for example, allows the
// eviction of its own pod only after the pods that use its volumes are gone.
func (d *drainState) evictEligiblePods(ctx context.Context, pods []kubeapi.Pod) (int, error) {
	ending := pick.Where(pods, kubeapi.Pod.IsTerminating)
	d.maxGracePeriod = 0
	for _, pod := range ending {
		d.maxGracePeriod = max(d.maxGracePeriod, time.Duration(pod.Metadata.DeletionGracePeriodSeconds)*d.Second)
	}
	if len(pods) == 0 {
		return 0, nil
	}
	pods = slices.Concat(slices.DeleteFunc(slices.Clone(pods), d.isPinned), pick.Where(pods, d.isPinned))
	obstacle := fmt.Errorf("the pod %s is still on %s\n  see why it does not terminate:\n    kubectl -n %s describe pod %s", pods[0],
		pods[0].Spec.NodeName, pods[0].Metadata.Namespace, pods[0].Metadata.Name)
	round := evictionRound{d, serviceLists{}, sync.OnceValue(func() error { return d.checkBeforeDowntime(ctx) })}
	for _, pod := range pods {
		if d.isPinned(pod) && time.Since(d.lastMoveTime) < settleSeconds*d.Second {
			break
		}
		if !pod.IsTerminating() {
			if err := round.checkEviction(ctx, pod, ending); err != nil {
				obstacle = err
			} else if err := d.evict(ctx, pod, false); err != nil {
				obstacle = err
				continue
			} else {
				ending = append(ending, pod)
				d.recordEviction(pod)
			}
		}
		if !d.isPinned(pod) {
			d.lastMoveTime = time.Now()
		}
	}
	return len(ending), obstacle
}

func (d *drainState) isPinned(p kubeapi.Pod) bool { return d.pinned[p.Metadata.UID] }

// mayBeParked reports whether a pod cannot run on any other node, and the plan has announced that.
func (d *drainState) mayBeParked(p kubeapi.Pod) bool {
	return d.isPinned(p) && d.announced[d.ownerOf(p)]
}

func (d *drainState) recordEviction(pod kubeapi.Pod) {
	if !hasOwner(pod) || !isServing(pod) {
		return
	}
	owner := d.ownerOf(pod)
	d.workloads.recordEviction(owner)
	move := d.moving[owner]
	move.now.Ready--
	move.now.working--
	if !d.mayBeParked(pod) {
		move.replaced++
		return
	}
	move.parked++
	if d.workloads.awaitsUncordon { // the pods of a removed machine do not return, and are not in the tracked counts
		d.workloads.down[owner] = true
	}
}

// checkBeforeDowntime returns an error if any owner of the run is degraded. Once the downtime has begun, that could be
// mistaken for a dependency on the stopped pods.
func (d *drainState) checkBeforeDowntime(ctx context.Context) error {
	degraded, err := d.workloads.findDegraded(ctx, d.workloads.ownersToCheck(d.Overview(ctx)))
	return cmp.Or(firstRegression(nil, degraded), err)
}

// evictionRound holds what one round of evictions reads only once.
type evictionRound struct {
	*drainState
	services         serviceLists
	checkOtherOwners func() error
}

// checkEviction returns nil if each group of the pod keeps another working pod, and its owner misses no other pod.
// ending lists the terminating pods of the drain.
func (r evictionRound) checkEviction(ctx context.Context, pod kubeapi.Pod, ending []kubeapi.Pod) error {
	if !isServing(pod) {
		return nil
	}
	shortage := r.checkOwnerComplete(pod, ending)
	if shortage != nil && r.moving[r.ownerOf(pod)].now.Ready > 1 { // for the last pod, the error below lists its Services too
		return shortage
	}
	isOther := func(p kubeapi.Pod) bool { return p.String() != pod.String() }
	outage := r.workloads.checkGroupsSurvive(ctx, []kubeapi.Pod{pod}, r.services, "except "+pod.Metadata.Name, isOther)
	if err := cmp.Or(outage, shortage); err != nil {
		return err
	}
	why, err := r.workloads.reader.explainOrderingBlock(ctx, pod, r.initialPods)
	switch {
	case err != nil:
		return err
	case why != "":
		return fmt.Errorf("%s\n  fix that pod, or scale the StatefulSet down", why)
	case r.mayBeParked(pod):
		return r.checkOtherOwners()
	}
	return nil
}

// checkOwnerComplete returns an error if the pod's owner misses another pod. Once a replacement has passed its
// probation, the next ones need only be Ready, so that a drain does not take one probation for each pod.
func (d *drainState) checkOwnerComplete(pod kubeapi.Pod, ending []kubeapi.Pod) error {
	owner := d.ownerOf(pod)
	if !hasOwner(pod) {
		return nil
	}
	move := d.moving[owner]
	if d.mayBeParked(pod) && slices.ContainsFunc(ending, func(p kubeapi.Pod) bool { return d.ownerOf(p) == owner }) {
		return fmt.Errorf("the pod %s waits until another pod of %s has terminated", pod, owner)
	}
	s := move.replicaComparison
	s.before = d.workloads.baselines[owner] // it includes the pods that a removal strands
	s.before.Ready -= move.parked
	switch {
	case s.missingReady() == 0 && (move.replaced != 1 || s.now.working >= s.expected()):
		return nil
	case s.missingReady() == 0:
		return s
	case d.workloads.isAccepted(owner) && s.isWaitingForNode():
		return nil
	case d.mayBeParked(pod) && d.workloads.down[owner] && s.isWaitingForNode(): // an interrupted run has parked the others
		return nil
	}
	return fmt.Errorf("the pod %s waits, because %s\n  %s", pod, s.Error(), d.workloads.advise("make room on other nodes", owner))
}
