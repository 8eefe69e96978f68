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

// workloadTracker tracks the workloads whose pods the run has stopped, with their earlier pod counts.
type workloadTracker struct {
	*session.Session
	counter *podCounter
	before  workloadCounts
	// lastNode maps each workload to the node on which the run last stopped one of its pods.
	lastNode map[workload]*session.Node
	// unverified is the set of workloads that have not passed a check since their node was uncordoned.
	unverified map[workload]bool
	// inOutage is true during downtime that the plan has announced. No workload is checked during that time, because
	// any workload may depend on the stopped pods, as an application depends on its database.
	inOutage bool
	// awaitsUncordon is true while drained nodes wait to be uncordoned. Unschedulable pods are tolerated during that
	// time.
	awaitsUncordon bool
	// stranded holds the UIDs of the pods whose loss the plan has announced, because no machine can run them after a
	// removal.
	stranded map[string]bool
	// annotatedNodes are the Nodes whose eviction records list the unverified workloads.
	annotatedNodes session.Nodes
}

func newWorkloadTracker(s *session.Session) *workloadTracker {
	return &workloadTracker{Session: s, counter: newPodCounter(s.API), before: workloadCounts{}, lastNode: map[workload]*session.Node{},
		unverified: map[workload]bool{}, stranded: map[string]bool{}}
}

// trackWorkloads counts the pods of each affected workload before its pods stop, and stores the counts in the Nodes'
// eviction records. For a workload that has not recovered from an interrupted run, it keeps the earlier counts. It
// returns the workloads that have a Ready pod.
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

// resumeFromRecord tracks the workloads that an earlier run has recorded on a Node.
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

// maxFullyCheckedWorkloads is the number of verified workloads up to which each check still reads every workload.
const maxFullyCheckedWorkloads = 20

// workloadsToCheck returns the workloads whose pods a check must count. If a long run has many verified workloads, it
// skips those whose controllers report all pods as Ready in the overview. overview may be nil.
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

// findDegraded returns the workloads that have lost Ready pods for no known reason, and deletes the other workloads
// from the map open. After an error, the result covers only the workloads that could be read.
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

// markVerified is called after a successful check. It marks all workloads as verified, and removes the eviction
// records from the Nodes. It does nothing while announced downtime or a cordon exempts pods from the check.
func (l *workloadTracker) markVerified(ctx context.Context) error {
	if l.inOutage || l.awaitsUncordon {
		return nil
	}
	clear(l.unverified)
	noted := l.annotatedNodes
	l.annotatedNodes = nil
	return l.removeEvictionRecords(ctx, noted)
}
