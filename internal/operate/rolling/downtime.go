package rolling

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/problem"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// This file decides which groups a plan names. The run accepts the downtime of these groups, and of no others.

// exposure is what a run does to the pods of one group.
type exposure struct {
	podGroup
	// machines have the group's pods that the run stops.
	machines session.Nodes
	// serving and starting describe those of the pods that are in these states.
	serving, starting stoppedPods
	// hasCrashLoop is true if one of the other pods keeps crashing.
	hasCrashLoop bool
}

type stoppedPods struct {
	// example is nil if there are no such pods.
	example *kubeapi.Pod
	// stuck counts the pods that may be down together, by machine. consequence is their line in the plan.
	stuck       map[*session.Node]int
	consequence string
}

func (s *stoppedPods) add(pod kubeapi.Pod, consequence string, downWith session.Nodes) {
	if s.example == nil {
		s.stuck = map[*session.Node]int{}
	}
	s.example = &pod
	for _, machine := range downWith {
		s.stuck[machine]++
		s.consequence = consequence
	}
}

func (s *stoppedPods) mostStuck() int {
	return slices.Max(append(slices.Collect(maps.Values(s.stuck)), 0))
}

func (s *stoppedPods) allStuck() (sum int) {
	for _, count := range s.stuck {
		sum += count
	}
	return sum
}

// expose records that the run stops a pod on n. If consequence is not empty, the pod may be down during the change of
// each machine in downWith.
func (f *Forecast) expose(ctx context.Context, pod kubeapi.Pod, n *session.Node, consequence string, downWith ...*session.Node) error {
	groups, err := f.tracker.reader.groupsOf(ctx, pod, f.services)
	for _, g := range groups {
		e := f.exposures[g.group]
		if e == nil {
			e = &exposure{podGroup: g}
			f.exposures[g.group] = e
		}
		if !slices.Contains(e.machines, n) {
			e.machines = append(e.machines, n)
		}
		switch {
		case isServing(pod):
			e.serving.add(pod, consequence, downWith)
		case isStarting(pod):
			e.starting.add(pod, consequence, downWith)
		case isCrashing(pod):
			e.hasCrashLoop = true
		}
	}
	return err
}

// maxStartTime is the age up to which a plan expects a pod to become Ready.
const maxStartTime = 5 * time.Minute

func isStarting(pod kubeapi.Pod) bool {
	created, err := time.Parse(time.RFC3339, pod.Metadata.CreationTimestamp)
	return err == nil && time.Since(created) < maxStartTime && isUnready(pod) && !pod.IsUnschedulable()
}

const (
	downAsSingleReplica = "down until a new pod is Ready, because there is no other replica"
	downWithMachine     = "down while a machine is changed, because all pods stay on it"
	downUntilProbed     = "may be down for one probe period, because a restarted kubelet before 1.35 reports its pods as unready"
	downAfterMove       = "may be down, because all pods can move to a machine that is not drained"
	notReplaced         = "may be down, because no controller keeps the pods running"
	downAsCrashing      = "these have no Ready pod and keep crashing, and may be down during the run"
	losesRequests       = "some requests fail while a machine is changed, because publishNotReadyAddresses keeps its stopped pods in use"
)

// nameDowntime adds the groups that will be down to the plan, and counts the pods of all owners.
func (f *Forecast) nameDowntime(ctx context.Context) error {
	for _, g := range sortedGroups(f.exposures) {
		if err := f.nameIfDown(ctx, f.exposures[g]); err != nil {
			return err
		}
	}
	if err := f.nameRoleServices(ctx); err != nil {
		return err
	}
	f.writeNotices()
	return nil
}

// nameIfDown judges a group by its serving pods, or else by those that are starting. Of the groups with neither,
// it names only those in a crash loop, because the replacement of such a pod looks healthy until its first crash.
func (f *Forecast) nameIfDown(ctx context.Context, e *exposure) error {
	stopped := e.serving
	count, err := f.countServing(ctx, e.podGroup, f.countLimit(stopped))
	if err == nil && count == 0 && e.starting.example != nil {
		stopped = e.starting
		count, err = f.countPods(ctx, e.podGroup, isStarting, f.countLimit(stopped))
	}
	switch {
	case err != nil:
	case count == 0 && e.hasCrashLoop:
		f.acceptDowntime(downAsCrashing, e.group, e.machines)
	case count == 0, stopped.example == nil:
	case stopped.mostStuck() >= count:
		f.acceptDowntime(stopped.consequence, e.group, e.machines)
	case count == 1:
		f.acceptDowntime(downAsSingleReplica, e.group, e.machines)
	case len(stopped.stuck) <= f.maxBatchSize && stopped.allStuck() >= count:
		f.tracker.keepApart(slices.Collect(maps.Keys(stopped.stuck)))
	}
	if e.service != nil && e.service.ignoresReadiness() && len(stopped.stuck) > 0 && !f.tracker.mayBeDown[e.group] {
		f.addNotice(code.WorkloadDowntime, losesRequests, e.group, e.machines...)
	}
	return err
}

// countLimit returns how many pods a group must have to survive any batch.
func (f *Forecast) countLimit(stopped stoppedPods) int {
	if len(stopped.stuck) <= f.maxBatchSize {
		return max(2, stopped.allStuck()+1)
	}
	return max(2, stopped.mostStuck()+1)
}

// countServing counts a group's serving pods, but may stop at limit. For an owner, it also takes the baseline.
func (f *Forecast) countServing(ctx context.Context, g podGroup, limit int) (int, error) {
	if g.service == nil && g.Kind != "DaemonSet" {
		counts, err := f.tracker.updateBaseline(ctx, g.group)
		if err != nil || counts.crashing == 0 { // the baseline omits crashing pods, even while they serve
			return counts.Ready, err
		}
	}
	return f.countPods(ctx, g, isServing, limit)
}

// countPods counts a group's matching pods up to limit. It ignores the extra pod that a single replica has during a
// rollout.
func (f *Forecast) countPods(ctx context.Context, g podGroup, matches func(kubeapi.Pod) bool, limit int) (count int, err error) {
	seen := map[group]bool{}
	_, err = f.tracker.reader.findPod(ctx, g, "", func(pod kubeapi.Pod) bool {
		f.tracker.reader.works(pod) // starts the probation of a new pod
		owner := f.tracker.reader.ownerOf(pod)
		isSurge := seen[owner] && f.tracker.reader.sources[owner].isSingle
		if matches(pod) && !isSurge {
			seen[owner] = true
			count++
		}
		return count >= limit
	})
	return count, err
}

// nameRoleServices handles operators that move a role, such as a database's primary, away from a cordoned node. The
// pods then swap their Services, so each Service that has a single pod of that owner may get the pod that stops.
func (f *Forecast) nameRoleServices(ctx context.Context) error {
	reader := f.tracker.reader
	for _, g := range sortedGroups(f.exposures) {
		e := f.exposures[g]
		stopped := e.serving.example
		if e.service == nil || stopped == nil || !f.tracker.mayBeDown[g] || e.service.selectsByName(*stopped) {
			continue
		}
		owner := reader.ownerOf(*stopped)
		if f.tracker.baselines[owner].Ready < 2 || f.tracker.mayBeDown[owner] {
			continue
		}
		siblings, err := reader.listPods(ctx, owner, "")
		if err != nil {
			return err
		}
		for _, pod := range siblings {
			if err := f.nameOwnServices(ctx, pod, e.machines); err != nil {
				return err
			}
		}
	}
	return nil
}

// nameOwnServices names the Services that select only this pod, for its role.
func (f *Forecast) nameOwnServices(ctx context.Context, pod kubeapi.Pod, machines session.Nodes) error {
	groups, err := f.tracker.reader.groupsOf(ctx, pod, f.services)
	for _, g := range groups {
		if g.service == nil || f.tracker.mayBeDown[g.group] || g.service.selectsByName(pod) {
			continue
		}
		count, err := f.countServing(ctx, g, 2)
		if err != nil {
			return err
		}
		if count == 1 {
			f.acceptDowntime(downAsSingleReplica, g.group, machines)
		}
	}
	return err
}

// selectsByName reports whether the Service is tied to one pod of a StatefulSet or a similar controller.
func (s *service) selectsByName(pod kubeapi.Pod) bool {
	isName := slices.Contains(slices.Collect(maps.Values(s.Spec.Selector)), pod.Metadata.Name)
	return isName || s.Spec.Selector["apps.kubernetes.io/pod-index"] != ""
}

func (f *Forecast) acceptDowntime(consequence string, g group, machines session.Nodes) {
	f.tracker.mayBeDown[g] = true
	cause := code.WorkloadDowntime
	if consequence == downUntilProbed {
		cause = code.ProbesReset
	}
	f.addNotice(cause, consequence, g, machines...)
}

// notice is one line of the plan. It covers all machines, so that the plan of a large cluster stays short.
type notice struct {
	code code.Code
	// groups maps each group to the machines with its pods.
	groups map[group]session.Nodes
}

func (f *Forecast) addNotice(cause code.Code, text string, g group, machines ...*session.Node) {
	if f.notices[text] == nil {
		f.notices[text] = &notice{cause, map[group]session.Nodes{}}
	}
	f.notices[text].groups[g] = append(f.notices[text].groups[g], machines...)
}

// addPodNotice is addNotice for a line that lists pods.
func (f *Forecast) addPodNotice(cause code.Code, text string, pod kubeapi.Pod, n *session.Node) {
	f.addNotice(cause, text, group{Namespace: pod.Metadata.Namespace, Name: pod.Metadata.Name}, n)
}

// writeNotices lists all groups without truncating the lines, because the user consents to the downtime of each.
func (f *Forecast) writeNotices() {
	for _, text := range slices.Sorted(maps.Keys(f.notices)) {
		line := f.notices[text]
		var names, machines []string
		for _, g := range sortedGroups(line.groups) {
			if strings.HasPrefix(text, lacksPods) && f.tracker.mayBeDown[g] {
				continue
			}
			names = append(names, strings.TrimSpace(g.Kind+" "+g.qualifiedName()))
			for _, n := range line.groups[g] {
				machines = append(machines, n.Name)
			}
		}
		if len(names) == 0 {
			continue
		}
		machine := ""
		if len(slices.Compact(machines)) == 1 {
			machine = machines[0]
		}
		lines := &f.plan.Warnings
		if text == downAsCrashing { // the run does not cause this, so -strict must not refuse it
			lines = &f.plan.Assumptions
		}
		lines.Addf(line.code, machine, "%s: %s", text, strings.Join(names, ", "))
	}
	if len(f.blocked) > maxExplainedBlocks {
		rest := f.blocked[maxExplainedBlocks:]
		f.plan.Warnings.Addf(code.DrainBlocked, "", "%d more pods cannot be evicted now: %s", len(rest), problem.Names(rest))
	}
	if len(f.tracker.accepted) > 0 {
		f.plan.Assumptions.Addf(code.WorkloadDowntime, "", "these may be down, because of -accept-downtime: %s",
			strings.Join(f.tracker.accepted, ", "))
	}
}
