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

// ledger has the workloads whose pods the run has stopped, with their state before that.
type ledger struct {
	*session.Session
	census *census
	before replicas
	// homes has the node on which the run last stopped a pod of each workload.
	homes map[workload]*session.Node
	// unsettled are the workloads that no check has seen healthy after their node was uncordoned.
	unsettled map[workload]bool
	// inOutage is true while pods are down as the plan has announced. No workload can be judged then, because any of
	// them may depend on those pods, as an application depends on its database.
	inOutage bool
	// awaitsUncordon is true while nodes are cordoned that will take pods again. That explains pods without a node.
	awaitsUncordon bool
	// stranded are the UIDs of the pods that the plan names, because no machine can take them after a removal.
	stranded map[string]bool
	// noted are the Nodes that have a record of the unsettled workloads.
	noted session.Nodes
}

func newLedger(s *session.Session) *ledger {
	return &ledger{Session: s, census: newCensus(s.API), before: replicas{}, homes: map[workload]*session.Node{},
		unsettled: map[workload]bool{}, stranded: map[string]bool{}}
}

// record reads the workloads of some nodes' pods before these stop, and notes them on the Nodes. It keeps the numbers of
// an interrupted run for a workload that has not recovered since. It returns the workloads that have a Ready pod.
func (l *ledger) record(ctx context.Context, nodes session.Nodes, pods []kubeapi.Pod) (replicas, error) {
	if err := l.census.learn(ctx, pods); err != nil {
		return nil, err
	}
	recorded, lists := replicas{}, podLists{}
	for _, w := range workloadsOf(pods).sorted() {
		now, err := l.census.count(ctx, w, lists)
		if err != nil {
			return nil, err
		}
		if (shortfall{w, l.before[w], now}).missing() > 0 {
			now = l.before[w]
		}
		if now.Ready > 0 {
			recorded[w] = now
		}
	}
	kept := maps.Clone(recorded)
	for _, pod := range pick.Where(pods, isServing) {
		if l.stranded[pod.Metadata.UID] {
			kept.subtractReady(workloadOf(pod))
		}
	}
	for _, n := range nodes {
		own := replicas{}
		for w := range workloadsOf(pick.Where(pods, func(p kubeapi.Pod) bool { return p.Spec.NodeName == n.Name })) {
			if kept[w].Ready > 0 {
				own[w] = kept[w]
				l.watch(w, kept[w], n)
			}
		}
		if err := l.addToRecord(ctx, n, own); err != nil {
			return nil, err
		}
	}
	return recorded, nil
}

// adopt takes over the workloads that an earlier run has recorded on a Node.
func (l *ledger) adopt(n *session.Node) error {
	earlier, err := l.recordOf(n)
	for w, before := range earlier {
		if w.Kind != vanishedKind {
			l.watch(w, before, n)
		}
	}
	return err
}

func (l *ledger) watch(w workload, before tally, home *session.Node) {
	l.before[w] = before
	l.homes[w] = home
	l.unsettled[w] = true
	if !slices.Contains(l.noted, home) {
		l.noted = append(l.noted, home)
	}
}

func (l *ledger) drop(w workload) {
	delete(l.before, w)
	delete(l.unsettled, w)
}

// manyWorkloads is the number of settled workloads up to which each check reads the pods of all.
const manyWorkloads = 20

// toCheck returns the workloads whose pods a check has to read. For the many settled workloads of a long run, it is proof
// enough that their controllers report all pods as Ready. overview may be nil.
func (l *ledger) toCheck(overview *health.Overview) replicas {
	if l.inOutage {
		return nil
	}
	open := maps.Clone(l.before)
	if overview == nil || len(open)-len(l.unsettled) <= manyWorkloads {
		return open
	}
	incomplete := map[workload]bool{}
	for _, w := range overview.Incomplete {
		incomplete[workload(w)] = true
	}
	maps.DeleteFunc(open, func(w workload, _ tally) bool { return l.census.isBuiltin(w) && !l.unsettled[w] && !incomplete[w] })
	return open
}

// shortfalls returns the workloads that miss pods without an explanation, and removes the others from open. With an
// error, it returns those that it could read.
func (l *ledger) shortfalls(ctx context.Context, open replicas) (short []shortfall, err error) {
	compared, err := l.census.compare(ctx, open)
	for _, s := range compared {
		if s.missing() == 0 || (s.waitsForNode() && l.awaitsUncordon) {
			delete(open, s.workload)
		} else {
			short = append(short, s)
		}
	}
	return short, err
}

// settle follows a check that has passed. It removes the records from the Nodes if that check has covered all pods.
func (l *ledger) settle(ctx context.Context) error {
	if l.inOutage || l.awaitsUncordon {
		return nil
	}
	clear(l.unsettled)
	noted := l.noted
	l.noted = nil
	return l.forget(ctx, noted)
}
