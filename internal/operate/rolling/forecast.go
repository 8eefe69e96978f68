package rolling

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// Forecast predicts the downtime and data loss that drains will cause, and what may block them. It adds the results to
// a plan.
type Forecast struct {
	*session.Session
	drainer *Drainer
	plan    *session.Plan
	visited session.Nodes
	tracker *workloadTracker
	// services is a cache, so that each namespace's Services are read only once per plan.
	services  serviceLists
	exposures map[group]*exposure
	// notices holds the lines that list groups, by their text.
	notices map[string]*notice
	// blocked lists the pods whose eviction is denied now.
	blocked []string
	// maxBatchSize is the size of the run's largest batch.
	maxBatchSize int
}

// NewForecast returns the Forecast for all drains of a plan. visited lists the machines that the run will check and
// uncordon; see CanAcceptPods.
func (d *Drainer) NewForecast(plan *session.Plan, visited session.Nodes) *Forecast {
	return &Forecast{Session: d.Session, drainer: d, plan: plan, visited: visited, tracker: d.workloads, services: serviceLists{},
		exposures: map[group]*exposure{}, notices: map[string]*notice{}}
}

func (f *Forecast) canAcceptPods(n *session.Node) bool { return CanAcceptPods(n, f.visited) }

// Visit is what a run does to the pods of one machine.
type Visit struct {
	Node *session.Node
	// StopsPods is true if the pods that are left after any drain may stop, as in a reboot.
	IsDrained, StopsPods bool
	// ResetsProbes is true if the kubelet restarts, and then reports pods as unready until their next probe.
	ResetsProbes bool
	// BatchSize is the number of machines that may change together with this one, including itself.
	BatchSize int
}

// PredictVisits adds the effects of a run's drains, patches and reboots to the plan. visits are in the order of the run.
func (f *Forecast) PredictVisits(ctx context.Context, visits []Visit) error {
	var undrained session.Nodes
	for _, v := range visits {
		f.maxBatchSize = max(f.maxBatchSize, v.BatchSize)
		if (v.StopsPods || v.ResetsProbes) && !v.IsDrained {
			undrained = append(undrained, v.Node)
		}
	}
	for _, v := range visits {
		var evicted []kubeapi.Pod
		var err error
		if v.IsDrained {
			evicted, err = f.predictDrain(ctx, v.Node, undrained)
			if err != nil {
				return err
			}
		} else if v.StopsPods || v.ResetsProbes {
			undrained = undrained[1:]
		}
		if v.StopsPods {
			err = f.exposeRemainingPods(ctx, v.Node, evicted, everyPod, downWithMachine)
		} else if v.ResetsProbes {
			err = f.exposeRemainingPods(ctx, v.Node, evicted, hasProbe, downUntilProbed)
		}
		if err != nil {
			return err
		}
	}
	return f.nameDowntime(ctx)
}

// exposeRemainingPods records that the matching pods which are not evicted stop with their machine.
func (f *Forecast) exposeRemainingPods(ctx context.Context, n *session.Node, evicted []kubeapi.Pod, matches func(kubeapi.Pod) bool,
	consequence string) error {
	pods, err := f.ListPodsOnNode(ctx, n)
	for _, pod := range pick.Where(pods, matches) {
		isEvicted := slices.ContainsFunc(evicted, func(p kubeapi.Pod) bool { return p.Metadata.UID == pod.Metadata.UID })
		if isEvicted || pod.IsTerminating() || pod.IsFinished() || session.IsGenPod(pod) {
			continue
		}
		if err := f.expose(ctx, pod, n, consequence, n); err != nil {
			return err
		}
	}
	return err
}

// lacksPods begins the line for owners that keep some of their pods.
const lacksPods = "these lack pods until the machine is uncordoned, because "

// predictDrain adds the effects of Drainer.Drain on one machine to the plan, and returns the pods that it evicts.
// undrained lists the machines that stop their pods later, without a drain.
func (f *Forecast) predictDrain(ctx context.Context, n *session.Node, undrained session.Nodes) ([]kubeapi.Pod, error) {
	all, err := f.predictEvictions(ctx, n)
	if err != nil {
		return nil, err
	}
	staying, pods, err := f.drainer.partitionStaying(ctx, all)
	if err != nil {
		return nil, err
	}
	for _, pod := range staying {
		f.drainer.announced[f.drainer.ownerOf(pod)] = true
		f.addNotice(code.PodsStay, "these pods stay, because their data is on the machine, and are down if it reboots",
			f.drainer.ownerOf(pod), n)
	}
	f.warnOfEmptyDirs(n, pods)
	for _, pod := range pods {
		if err := f.predictMove(ctx, pod, n, undrained); err != nil {
			return nil, err
		}
	}
	return pods, f.warnOfOrderingBlocks(ctx, n, pods)
}

func (f *Forecast) predictMove(ctx context.Context, pod kubeapi.Pod, n *session.Node, undrained session.Nodes) error {
	if !hasOwner(pod) {
		return f.expose(ctx, pod, n, notReplaced, n)
	}
	allowed, cause, err := f.findNodesThatFitPod(ctx, pod, n)
	if err != nil {
		return err
	}
	if cause != "" {
		f.drainer.announced[f.drainer.ownerOf(pod)] = true
		f.addNotice(code.WorkloadDowntime, lacksPods+cause, f.drainer.ownerOf(pod), n)
		return f.expose(ctx, pod, n, "down until the machine is uncordoned, because "+cause, n)
	}
	f.plan.Assumptions.Add(code.RoomAssumed, "",
		"other nodes have room for the drained pods; a pod that does not fit waits for the uncordon")
	targets := pick.Where(undrained, func(other *session.Node) bool { return slices.Contains(allowed, other) })
	return f.expose(ctx, pod, n, downAfterMove, targets...)
}

// PredictDrainForRemoval adds the effects of Drainer.DrainForRemoval to the plan.
func (f *Forecast) PredictDrainForRemoval(ctx context.Context, n *session.Node) error {
	pods, err := f.predictEvictions(ctx, n)
	if err != nil {
		return err
	}
	f.warnOfEmptyDirs(n, pods)
	if len(pods) > 0 && !slices.ContainsFunc(AlternativeNodes(f.Nodes(), n, pods), f.canAcceptPods) {
		f.plan.Warnings.Add(code.DrainImpossible, n.Name, "no other machine takes its pods, so they stay Pending")
	}
	movable, err := f.WarnOfStrandedPods(ctx, n, pods)
	if err != nil {
		return err
	}
	if f.drainer.consent.Force && len(movable) > 0 {
		f.plan.Warnings.Addf(code.PodsEvicted, n.Name, "-force ends these pods even if they are not replaced: %s", joinPodNames(movable))
	}
	for _, pod := range movable {
		if err := f.expose(ctx, pod, n, ""); err != nil {
			return err
		}
	}
	if err := f.exposeRemainingPods(ctx, n, movable, everyPod, "down after the removal, because no pod can move"); err != nil {
		return err
	}
	if err := f.warnOfOrderingBlocks(ctx, n, movable); err != nil {
		return err
	}
	return f.nameDowntime(ctx)
}

// WarnOfStrandedPods warns of the long-running pods on a leaving machine that cannot run on any other node. It returns
// the long-running pods that can move.
func (f *Forecast) WarnOfStrandedPods(ctx context.Context, n *session.Node, pods []kubeapi.Pod) (movable []kubeapi.Pod, err error) {
	pods = pick.Where(pods, isLongRunning)
	if len(pods) == 0 {
		return nil, nil
	}
	room, err := newSchedulingSimulator(ctx, f.API, pick.Without(f.Nodes(), session.Nodes{n}))
	if err != nil {
		return nil, err
	}
	byCause := map[string][]kubeapi.Pod{}
	for _, pod := range pods {
		allowed, cause, err := f.findNodesThatFitPod(ctx, pod, n)
		if err != nil {
			return nil, err
		}
		if cause == "" {
			cause = room.schedulePod(pod, allowed)
		}
		if cause == "" {
			movable = append(movable, pod)
			continue
		}
		byCause[cause] = append(byCause[cause], pod)
		f.tracker.stranded[pod.Metadata.UID] = true
		f.drainer.announced[f.drainer.ownerOf(pod)] = true
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		f.plan.Warnings.Addf(code.DrainImpossible, n.Name, "these pods cannot run anywhere afterwards, because %s: %s", cause,
			joinPodNames(byCause[cause]))
	}
	return movable, nil
}

// findNodesThatFitPod returns the nodes that can take a pod from its current node. If there are none, it returns the
// reason.
func (f *Forecast) findNodesThatFitPod(ctx context.Context, pod kubeapi.Pod, own *session.Node) (session.Nodes, string, error) {
	suitable, err := f.drainer.filterNodesForPod(ctx, pod, pick.Without(f.Nodes(), session.Nodes{own}))
	if err != nil || len(suitable) == 0 {
		return nil, "a volume, a selector or a taint allows no other node", err
	}
	available := pick.Where(suitable, f.canAcceptPods)
	if len(available) == 0 {
		return nil, "the other nodes that suit them are cordoned or unhealthy (" + session.JoinNames(suitable) + ")", nil
	}
	return available, "", nil
}

// predictEvictions returns the pods that a drain has to deal with. It adds blocked evictions and interrupted Jobs to
// the plan.
func (f *Forecast) predictEvictions(ctx context.Context, n *session.Node) ([]kubeapi.Pod, error) {
	pods, err := ListPodsToEvict(ctx, f.Session, n)
	if err != nil {
		return nil, err
	}
	pods = slices.DeleteFunc(pods, kubeapi.Pod.IsTerminating)
	if err := f.dryRunEvictions(ctx, n, pods); err != nil {
		return nil, err
	}
	if err := f.tracker.reader.resolveOwners(ctx, pods...); err != nil {
		return nil, err
	}
	return pods, f.warnOfRunToCompletionPods(ctx, n, pods)
}

// joinPodNames lists the pods without truncating the list, because the user consents to the loss of each pod.
func joinPodNames(pods []kubeapi.Pod) string {
	var names []string
	for _, pod := range pods {
		names = append(names, pod.String())
	}
	return strings.Join(names, ", ")
}

// warnOfRunToCompletionPods adds to the plan the Job pods, and other run-to-completion pods, that the drain will
// interrupt.
func (f *Forecast) warnOfRunToCompletionPods(ctx context.Context, n *session.Node, pods []kubeapi.Pod) error {
	failingJobs, err := f.drainer.findJobsFailedByEviction(ctx, pods)
	if err != nil {
		return err
	}
	for _, pod := range pods {
		switch {
		case isLongRunning(pod), pod.Controller().Kind == "":
		case failingJobs[controllerOf(pod)]:
			f.drainer.announced[controllerOf(pod)] = true
			text := fmt.Sprintf("the drain waits up to %s for these pods, and then fails their Jobs, which will not be retried", f.Timeout)
			f.addPodNotice(code.JobsFailed, text, pod, n)
		case isActiveJobPod(pod):
			f.addPodNotice(code.JobsInterrupted, "the drain interrupts the Jobs of these pods, which start again", pod, n)
		default:
			f.drainer.announced[controllerOf(pod)] = true
			const text = "the drain ends these pods, which never restart, and are lost unless their operators replace them"
			f.addPodNotice(code.PodsLost, text, pod, n)
		}
	}
	return nil
}

func (f *Forecast) warnOfEmptyDirs(n *session.Node, pods []kubeapi.Pod) {
	const text = "the drain deletes the emptyDir volumes of"
	for _, pod := range pods {
		for _, volume := range pod.Spec.Volumes {
			switch {
			case volume.EmptyDir == nil:
			case pod.Controller().Kind == "":
				f.addPodNotice(code.EmptyDirDeleted, text, pod, n)
			default:
				f.addNotice(code.EmptyDirDeleted, text, f.drainer.ownerOf(pod), n)
			}
		}
	}
}

// maxExplainedBlocks limits the denied evictions that a plan explains, because a storage engine has one on each node.
const maxExplainedBlocks = 3

// dryRunEvictions tests the eviction of each pod. A denied eviction is only a warning, because it may be allowed once
// the node is cordoned.
func (f *Forecast) dryRunEvictions(ctx context.Context, n *session.Node, pods []kubeapi.Pod) error {
	for _, pod := range pods {
		if f.drainer.isProtectedBarePod(pod) && runsToCompletion(pod) {
			f.plan.Warnings.Addf(code.PodWithoutController, n.Name,
				"the drain waits up to %s for the pod %s, which has no controller, and stops if it has not finished", f.Timeout, pod)
			continue
		}
		if f.drainer.isProtectedBarePod(pod) {
			f.plan.Refusals.Add(code.PodWithoutController, n.Name, barePodError(pod).Error())
			continue
		}
		if pod.Controller().Kind == "" {
			f.plan.Changes.Addf(n.Name, "the drain permanently deletes the pod %s", pod)
		}
		err := f.drainer.evict(ctx, pod, true)
		if refusal, isRefused := errors.AsType[*kubeapi.StatusError](err); isRefused {
			f.warnOfBlockedEviction(n, pod, refusal)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (f *Forecast) warnOfBlockedEviction(n *session.Node, pod kubeapi.Pod, refusal error) {
	f.blocked = append(f.blocked, pod.String())
	if len(f.blocked) > maxExplainedBlocks {
		return
	}
	outcome := "the run stops at this drain"
	if f.drainer.consent.Force {
		outcome = "-force deletes it"
	}
	f.plan.Warnings.Addf(code.DrainBlocked, n.Name,
		"the pod %s cannot be evicted now: %v\nunless that changes after the cordon, %s after %s", pod, refusal, outcome, f.Timeout)
}

// warnOfOrderingBlocks warns of pods that their StatefulSet will not recreate.
func (f *Forecast) warnOfOrderingBlocks(ctx context.Context, n *session.Node, pods []kubeapi.Pod) error {
	for _, pod := range pods {
		why, err := f.tracker.reader.explainOrderingBlock(ctx, pod, nil)
		if err != nil {
			return err
		}
		if why != "" {
			f.plan.Warnings.Addf(code.DrainBlocked, n.Name, "%s\nunless that changes, the drain keeps the pod, and stops after %s", why,
				f.Timeout)
		}
	}
	return nil
}
