package rolling

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// isAccepted reports whether -accept-downtime names the group.
func (l *workloadTracker) isAccepted(g group) bool {
	return slices.ContainsFunc(l.accepted, func(value string) bool { return strings.EqualFold(value, g.flagValue()) })
}

// giveUpAccepted is called when a wait has timed out. It ends the checks of the degraded owners that -accept-downtime
// names, and reports whether there were any. Until then their pods move one at a time like all others, because a
// replica may have to copy its data from the others.
func (l *workloadTracker) giveUpAccepted(degraded []replicaComparison) (found bool) {
	for _, s := range degraded {
		if l.isAccepted(s.owner) && !l.givenUp[s.owner] {
			l.Warnf(code.WorkloadDowntime, "", "continuing because of -accept-downtime: %v", s)
			l.givenUp[s.owner] = true
			l.untrack(s.owner)
			found = true
		}
	}
	return found
}

// checkGroupsSurvive returns an error unless each group of the stopping pods has a working pod that survives, or its
// downtime is accepted. where describes the surviving pods.
func (l *workloadTracker) checkGroupsSurvive(ctx context.Context, stopping []kubeapi.Pod, services serviceLists, where string,
	survives func(kubeapi.Pod) bool) error {
	checked := map[group]bool{}
	var lost []group
	var names []string
	for _, pod := range pick.Where(stopping, isServing) {
		groups, err := l.reader.groupsOf(ctx, pod, services)
		if err != nil {
			return err
		}
		for _, g := range groups {
			if checked[g.group] || l.mayBeDown[g.group] || l.isAccepted(g.group) || l.acceptsAll {
				continue
			}
			checked[g.group] = true
			found, err := l.reader.findPod(ctx, g, "", func(p kubeapi.Pod) bool { return survives(p) && l.reader.works(p) })
			if err != nil {
				return err
			}
			if !found {
				lost = append(lost, g.group)
				names = append(names, g.String())
			}
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("%s would be down, because no pod works %s\n  %s", strings.Join(names, " and "), where,
		l.advise("run a replica on another node", lost...))
}

// advise lists the ways to get past a stop, beginning with fix.
func (l *workloadTracker) advise(fix string, blocking ...group) string {
	if l.batchSize > 1 {
		fix += ", or lower -max-unavailable"
	}
	return fix + ". To accept the downtime, add " + acceptFlag(blocking...)
}

// keepApart records that a group is down if all these machines change together.
func (l *workloadTracker) keepApart(machines session.Nodes) {
	for _, n := range machines {
		l.apart[n] = append(l.apart[n], machines)
	}
}

// completesGroup reports whether a batch with n has all machines that a group with a pod on n depends on.
func (l *workloadTracker) completesGroup(n *session.Node, batch session.Nodes) bool {
	return slices.ContainsFunc(l.apart[n], func(machines session.Nodes) bool { return len(pick.Without(machines, batch)) == 0 })
}

func everyPod(kubeapi.Pod) bool { return true }

func hasProbe(pod kubeapi.Pod) bool {
	return slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), isProbed)
}

// CheckBeforeStop waits until each group with a pod on these machines has a working pod outside the batch, or its
// downtime is accepted. Call it right before a step that stops the pods that are left on the machines.
func (g *Guard) CheckBeforeStop(ctx context.Context, machines, batch session.Nodes) error {
	return g.awaitSurvivors(ctx, machines, batch, func(p kubeapi.Pod) bool { return batch.Has(p.Spec.NodeName) })
}

// CheckBeforeProbeReset is CheckBeforeStop for machines whose kubelet restarts; see Visit.ResetsProbes. stopping lists
// the other machines of the batch that stop their pods.
func (g *Guard) CheckBeforeProbeReset(ctx context.Context, machines, stopping session.Nodes) error {
	return g.awaitSurvivors(ctx, machines, slices.Concat(machines, stopping), func(p kubeapi.Pod) bool {
		return stopping.Has(p.Spec.NodeName) || (machines.Has(p.Spec.NodeName) && hasProbe(p))
	})
}

func (g *Guard) awaitSurvivors(ctx context.Context, machines, batch session.Nodes, stops func(kubeapi.Pod) bool) error {
	g.callMutex.Lock()
	defer g.callMutex.Unlock()
	survives := func(p kubeapi.Pod) bool { return !stops(p) }
	return g.Await(ctx, g.Timeout, func() error {
		var pods []kubeapi.Pod
		for _, n := range machines {
			own, err := g.ListPodsOnNode(ctx, n)
			if err != nil {
				return err
			}
			pods = append(pods, pick.Where(slices.DeleteFunc(own, session.IsGenPod), stops)...)
		}
		return g.workloads.checkGroupsSurvive(ctx, pods, serviceLists{}, "outside of "+session.JoinNames(batch), survives)
	})
}
