package rolling

import (
	"context"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// This file decides which groups a plan names. The run accepts the downtime of these groups, and of no others.

// exposure is what a run does to the pods of one group.
type exposure struct {
	podGroup
	// machines have the group's pods that the run stops. serving is one of these pods, if any is serving.
	machines session.Nodes
	serving  *kubeapi.Pod
	// stuck counts the serving pods that may be down together, by machine. consequence is their line in the plan.
	stuck       map[*session.Node]int
	consequence string
}

// expose records that the run stops a pod on n. If consequence is not empty, the pod may be down during the change of
// each machine in downWith.
func (f *Forecast) expose(ctx context.Context, pod kubeapi.Pod, n *session.Node, consequence string, downWith ...*session.Node) error {
	groups, err := f.tracker.reader.groupsOf(ctx, pod, f.services)
	for _, g := range groups {
		e := f.exposures[g.group]
		if e == nil {
			e = &exposure{podGroup: g, stuck: map[*session.Node]int{}}
			f.exposures[g.group] = e
		}
		if !slices.Contains(e.machines, n) {
			e.machines = append(e.machines, n)
		}
		if !isServing(pod) {
			continue
		}
		e.serving = &pod
		for _, machine := range downWith {
			e.stuck[machine]++
			e.consequence = consequence
		}
	}
	return err
}

const (
	downAsSingleReplica = "down until a new pod is Ready, because there is no other replica"
	downWithMachine     = "down while a machine is changed, because all pods stay on it"
	downAfterMove       = "may be down, because all pods can move to a machine that is not drained"
	notReplaced         = "may be down, because no controller keeps the pods running"
	downAsUnhealthy     = "these have no Ready pod now, and may be down during the run"
)

// nameDowntime adds the groups that will be down to the plan, and counts the pods of all owners.
func (f *Forecast) nameDowntime(ctx context.Context) error {
	for _, g := range sortedGroups(f.exposures) {
		e := f.exposures[g]
		stuck := slices.Max(append(slices.Collect(maps.Values(e.stuck)), 0))
		count, err := f.countServing(ctx, e, max(2, stuck+1))
		switch {
		case err != nil:
			return err
		case count == 0:
			f.acceptDowntime(downAsUnhealthy, g, e.machines)
		case stuck >= count:
			f.acceptDowntime(e.consequence, g, e.machines)
		case count == 1 && e.serving != nil:
			f.acceptDowntime(downAsSingleReplica, g, e.machines)
		}
	}
	if err := f.nameRoleServices(ctx); err != nil {
		return err
	}
	f.writeNotices()
	return nil
}

// countServing counts a group's serving pods, but may stop at limit. It ignores the extra pod that a single replica has
// during a rollout.
func (f *Forecast) countServing(ctx context.Context, e *exposure, limit int) (count int, err error) {
	if e.service == nil && e.Kind != "DaemonSet" {
		counts, err := f.tracker.updateBaseline(ctx, e.group)
		return counts.Ready, err
	}
	seen := map[group]bool{}
	_, err = f.tracker.reader.findPod(ctx, e.podGroup, "", func(pod kubeapi.Pod) bool {
		f.tracker.reader.works(pod) // starts the probation of a new pod
		owner := f.tracker.reader.ownerOf(pod)
		isSurge := seen[owner] && f.tracker.reader.sources[owner].isSingle
		if isServing(pod) && !isSurge {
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
		if e.service == nil || e.serving == nil || !f.tracker.mayBeDown[g] || e.service.selectsByName(*e.serving) {
			continue
		}
		owner := reader.ownerOf(*e.serving)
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
		count, err := f.countServing(ctx, &exposure{podGroup: g}, 2)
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
	f.addNotice(code.WorkloadDowntime, consequence, g, machines...)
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

// writeNotices lists all groups without truncating the lines, because the user consents to the downtime of each.
func (f *Forecast) writeNotices() {
	for _, text := range slices.Sorted(maps.Keys(f.notices)) {
		line := f.notices[text]
		var names, machines []string
		for _, g := range sortedGroups(line.groups) {
			if strings.HasPrefix(text, lacksPods) && f.tracker.mayBeDown[g] {
				continue
			}
			names = append(names, g.Kind+" "+g.qualifiedName())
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
		if text == downAsUnhealthy { // the run does not cause this, so -strict must not refuse it
			lines = &f.plan.Assumptions
		}
		lines.Addf(line.code, machine, "%s: %s", text, strings.Join(names, ", "))
	}
	if len(f.tracker.waived) > 0 {
		f.plan.Assumptions.Addf(code.WorkloadDowntime, "", "these may be down, and are not checked, because of -accept-downtime: %s",
			strings.Join(f.tracker.waived, ", "))
	}
}
