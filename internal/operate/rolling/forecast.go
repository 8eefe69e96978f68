package rolling

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/code"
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
	// lists and counted let the plan read each list of pods, and each workload, once.
	lists   podLists
	counted replicas
}

// Forecast returns the one for all drains of a plan. visited is as for TakesPods.
func (d *Drainer) Forecast(plan *session.Plan, visited session.Nodes) *Forecast {
	return &Forecast{Session: d.Session, drainer: d, plan: plan, visited: visited, lists: podLists{}, counted: replicas{}}
}

func (f *Forecast) takesPods(n *session.Node) bool { return TakesPods(n, f.visited) }

// Drain is for a machine that takes pods again afterwards.
func (f *Forecast) Drain(ctx context.Context, n *session.Node) error {
	pods, err := f.evictions(ctx, n)
	if err != nil {
		return err
	}
	var movable []kubeapi.Pod
	pinned := map[string][]kubeapi.Pod{}
	for _, pod := range pick.Where(pods, isLongRunning) {
		_, cause, err := f.otherNodesFor(ctx, pod, n)
		if err != nil {
			return err
		}
		if cause != "" {
			pinned[cause] = append(pinned[cause], pod)
		} else {
			movable = append(movable, pod)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(pinned)) {
		f.announce(code.WorkloadDowntime, n, pinned[cause], "down until the machine is uncordoned, because "+cause)
	}
	if len(movable) > 0 {
		f.plan.Assumptions.Add(code.RoomAssumed, "",
			"other nodes have room for the drained pods; a pod that does not fit waits for the uncordon")
	}
	return f.checkReplicas(ctx, n, movable)
}

// LastDrain is for a machine that leaves the cluster.
func (f *Forecast) LastDrain(ctx context.Context, n *session.Node) error {
	pods, err := f.evictions(ctx, n)
	if err != nil {
		return err
	}
	if len(pods) > 0 && !slices.ContainsFunc(Alternatives(f.Nodes(), n, pods), f.takesPods) {
		f.plan.Warnings.Add(code.DrainImpossible, n.Name, "no other machine takes its pods, so they stay Pending")
	}
	movable, err := f.Stranded(ctx, n, pods)
	if err != nil {
		return err
	}
	if f.drainer.consent.Force && len(movable) > 0 {
		f.plan.Warnings.Addf(code.PodsEvicted, n.Name, "-force ends these pods even if they are not replaced: %s", namesOf(movable))
	}
	return f.checkReplicas(ctx, n, movable)
}

// Stranded names the pods of a leaving machine that cannot run anywhere else. It returns the other long-running pods.
func (f *Forecast) Stranded(ctx context.Context, n *session.Node, pods []kubeapi.Pod) (movable []kubeapi.Pod, err error) {
	pods = pick.Where(pods, isLongRunning)
	if len(pods) == 0 {
		return nil, nil
	}
	room, err := readRoom(ctx, f.API, pick.Without(f.Nodes(), session.Nodes{n}))
	if err != nil {
		return nil, err
	}
	byCause := map[string][]kubeapi.Pod{}
	for _, pod := range pods {
		allowed, cause, err := f.otherNodesFor(ctx, pod, n)
		if err != nil {
			return nil, err
		}
		if cause == "" {
			cause = room.place(pod, allowed)
		}
		if cause == "" {
			movable = append(movable, pod)
			continue
		}
		byCause[cause] = append(byCause[cause], pod)
		f.drainer.workloads.stranded[pod.Metadata.UID] = true
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		f.announce(code.DrainImpossible, n, byCause[cause], "these pods cannot run anywhere afterwards, because "+cause)
	}
	return movable, nil
}

// otherNodesFor returns the nodes that can take a pod from its own, or else the reason why none can.
func (f *Forecast) otherNodesFor(ctx context.Context, pod kubeapi.Pod, own *session.Node) (session.Nodes, string, error) {
	suitable, err := f.drainer.nodesFor(ctx, pod, pick.Without(f.Nodes(), session.Nodes{own}))
	if err != nil || len(suitable) == 0 {
		return nil, "a volume, a selector or a taint allows no other node", err
	}
	available := pick.Where(suitable, f.takesPods)
	if len(available) == 0 {
		return nil, "the other nodes that suit them are cordoned or unhealthy (" + session.NamesOf(suitable) + ")", nil
	}
	return available, "", nil
}

// evictions returns the pods that a drain ends, and names what is lost with them.
func (f *Forecast) evictions(ctx context.Context, n *session.Node) ([]kubeapi.Pod, error) {
	pods, err := Evictable(ctx, f.Session, n)
	if err != nil {
		return nil, err
	}
	pods = slices.DeleteFunc(pods, kubeapi.Pod.Ending)
	if err := f.tryEvictions(ctx, n, pods); err != nil {
		return nil, err
	}
	f.warnOfEmptyDirs(n, pods)
	return pods, f.warnOfUnfinished(ctx, n, pods)
}

// announce names pods in a warning, which makes the confirmation of the plan the consent to their loss.
func (f *Forecast) announce(cause code.Code, n *session.Node, pods []kubeapi.Pod, text string) {
	for _, pod := range pods {
		f.drainer.announced[workloadOf(pod)] = true
	}
	if len(pods) > 0 {
		f.plan.Warnings.Addf(cause, n.Name, "%s: %s", text, namesOf(pods))
	}
}

// namesOf lists all pods, because the user consents to the loss of each.
func namesOf(pods []kubeapi.Pod) string {
	var names []string
	for _, pod := range pods {
		names = append(names, pod.String())
	}
	return strings.Join(names, ", ")
}

// warnOfUnfinished names the pods that run to completion.
func (f *Forecast) warnOfUnfinished(ctx context.Context, n *session.Node, pods []kubeapi.Pod) error {
	failingJobs, err := f.drainer.failingJobs(ctx, pods)
	if err != nil {
		return err
	}
	var failing, retried, others []kubeapi.Pod
	for _, pod := range pods {
		switch {
		case isLongRunning(pod), pod.Controller().Kind == "":
		case failingJobs[workloadOf(pod)]:
			failing = append(failing, pod)
		case isOfJob(pod):
			retried = append(retried, pod)
		default:
			others = append(others, pod)
		}
	}
	f.announce(code.JobsFailed, n, failing, "the drain fails the Jobs of these pods, which will not be retried")
	if len(retried) > 0 {
		f.plan.Warnings.Addf(code.JobsInterrupted, n.Name, "the drain interrupts the Jobs of these pods, which start again: %s",
			namesOf(retried))
	}
	if len(others) > 0 {
		f.plan.Assumptions.Addf(code.JobsInterrupted, n.Name, "their operators move or repeat these pods, which never restart: %s",
			namesOf(others))
	}
	return nil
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
		f.plan.Warnings.Addf(code.EmptyDirDeleted, n.Name, "the drain deletes the emptyDir volumes of %s",
			problem.Names(slices.Compact(scratch)))
	}
}

// tryEvictions makes dry runs. A refusal is only a warning, because the node is not cordoned yet.
func (f *Forecast) tryEvictions(ctx context.Context, n *session.Node, pods []kubeapi.Pod) error {
	for _, pod := range pods {
		if f.drainer.isBare(pod) {
			f.plan.Refusals.Add(code.PodWithoutController, n.Name, errBare(pod).Error())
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
			f.plan.Warnings.Addf(code.DrainBlocked, n.Name,
				"the pod %s cannot be evicted now: %v\nunless that changes after the cordon, %s after %s", pod,
				refusal, outcome, f.Timeout)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// checkReplicas names the Ready pods that have no other replica, and those that a StatefulSet will not recreate.
func (f *Forecast) checkReplicas(ctx context.Context, n *session.Node, pods []kubeapi.Pod) error {
	census := f.drainer.workloads.census
	pods = pick.Where(pods, kubeapi.Pod.Ready)
	unread := pick.Where(pods, func(p kubeapi.Pod) bool { return f.counted[workloadOf(p)] == tally{} })
	if err := census.learn(ctx, unread); err != nil {
		return err
	}
	for w := range workloadsOf(unread) {
		now, err := census.count(ctx, w, f.lists)
		if err != nil {
			return err
		}
		f.counted[w] = now
	}
	alone := pick.Where(pods, func(p kubeapi.Pod) bool { return f.counted[workloadOf(p)].Ready == 1 })
	if len(alone) > 0 {
		f.plan.Warnings.Addf(code.WorkloadDowntime, n.Name, "down until a new pod is Ready, because there is no other replica: %s",
			namesOf(alone))
	}
	for _, pod := range pods {
		why, err := census.whyNotRecreated(ctx, pod, f.counted[workloadOf(pod)], nil)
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
