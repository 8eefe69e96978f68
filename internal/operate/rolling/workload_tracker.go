package rolling

import (
	"context"
	"maps"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// workloadTracker has the workloads whose pods the run has stopped, with their state before that.
type workloadTracker struct {
	*session.Session
	counter *podCounter
	before  workloadCounts
	// lastNode has the node on which the run last stopped a pod of each workload.
	lastNode map[workload]*session.Node
	// unverified are the workloads that no check has seen healthy after their node was uncordoned.
	unverified map[workload]bool
	// inOutage is true while pods are down as the plan has announced. No workload can be judged then, because any of
	// them may depend on those pods, as an application depends on its database.
	inOutage bool
	// awaitsUncordon is true while nodes are cordoned that will take pods again. That explains pods without a node.
	awaitsUncordon bool
	// stranded are the UIDs of the pods that the plan names, because no machine can take them after a removal.
	stranded map[string]bool
	// annotatedNodes are the Nodes that have a record of the unsettled workloads.
	annotatedNodes session.Nodes
}

func newWorkloadTracker(s *session.Session) *workloadTracker {
	return &workloadTracker{Session: s, counter: newPodCounter(s.API), before: workloadCounts{}, lastNode: map[workload]*session.Node{},
		unverified: map[workload]bool{}, stranded: map[string]bool{}}
}

// trackWorkloads reads the workloads of some nodes' pods before these stop, and notes them on the Nodes. It keeps the numbers of
// an interrupted run for a workload that has not recovered since. It returns the workloads that have a Ready pod.
func (l *workloadTracker) trackWorkloads(ctx context.Context, nodes session.Nodes, pods []kubeapi.Pod) (workloadCounts, error) {
	if err := l.counter.resolveSources(ctx, pods); err != nil {
		return nil, err
	}
	recorded, lists := workloadCounts{}, podListCache{}
	for _, w := range countPodsByWorkload(pods).sortedWorkloads() {
		now, err := l.counter.countWorkload(ctx, w, lists)
		if err != nil {
			return nil, err
		}
		if (replicaComparison{w, l.before[w], now}).missingReady() > 0 {
			now = l.before[w]
		}
		if now.Ready > 0 {
			recorded[w] = now
		}
	}
	kept := maps.Clone(recorded)
	for _, pod := range pick.Where(pods, isServing) {
		if l.stranded[pod.Metadata.UID] {
			kept.decrementReady(workloadOf(pod))
		}
	}
	for _, n := range nodes {
		own := workloadCounts{}
		for w := range countPodsByWorkload(pick.Where(pods, func(p kubeapi.Pod) bool { return p.Spec.NodeName == n.Name })) {
			if kept[w].Ready > 0 {
				own[w] = kept[w]
				l.track(w, kept[w], n)
			}
		}
		if err := l.addToEvictionRecord(ctx, n, own); err != nil {
			return nil, err
		}
	}
	return recorded, nil
}

// resumeFromRecord takes over the workloads that an earlier run has recorded on a Node.
func (l *workloadTracker) resumeFromRecord(n *session.Node) error {
	earlier, err := l.parseEvictionRecord(n)
	for w, before := range earlier {
		if w.Kind != vanishedNodeKind {
			l.track(w, before, n)
		}
	}
	return err
}

func (l *workloadTracker) track(w workload, before podCounts, home *session.Node) {
	l.before[w] = before
	l.lastNode[w] = home
	l.unverified[w] = true
	if !slices.Contains(l.annotatedNodes, home) {
		l.annotatedNodes = append(l.annotatedNodes, home)
	}
}

func (l *workloadTracker) untrack(w workload) {
	delete(l.before, w)
	delete(l.unverified, w)
}

// maxFullyCheckedWorkloads is the number of settled workloads up to which each check reads the pods of all.
const maxFullyCheckedWorkloads = 20

// workloadsToCheck returns the workloads whose pods a check has to read. For the many settled workloads of a long run, it is proof
// enough that their controllers report all pods as Ready. overview may be nil.
func (l *workloadTracker) workloadsToCheck(overview *health.Overview) workloadCounts {
	if l.inOutage {
		return nil
	}
	open := maps.Clone(l.before)
	if overview == nil || len(open)-len(l.unverified) <= maxFullyCheckedWorkloads {
		return open
	}
	incomplete := map[workload]bool{}
	for _, w := range overview.Incomplete {
		incomplete[workload(w)] = true
	}
	maps.DeleteFunc(open, func(w workload, _ podCounts) bool {
		return l.counter.isBuiltin(w) && !l.unverified[w] && !incomplete[w]
	})
	return open
}

// findDegraded returns the workloads that miss pods without an explanation, and removes the others from open. With an
// error, it returns those that it could read.
func (l *workloadTracker) findDegraded(ctx context.Context, open workloadCounts) (degraded []replicaComparison, err error) {
	compared, err := l.counter.compareCounts(ctx, open)
	for _, s := range compared {
		if s.missingReady() == 0 || (s.isWaitingForNode() && l.awaitsUncordon) {
			delete(open, s.workload)
		} else {
			degraded = append(degraded, s)
		}
	}
	return degraded, err
}

// markVerified follows a check that has passed. It removes the records from the Nodes if that check has covered all pods.
func (l *workloadTracker) markVerified(ctx context.Context) error {
	if l.inOutage || l.awaitsUncordon {
		return nil
	}
	clear(l.unverified)
	noted := l.annotatedNodes
	l.annotatedNodes = nil
	return l.removeEvictionRecords(ctx, noted)
}
