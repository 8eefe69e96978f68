package rolling

import (
	"context"
	"maps"
	"slices"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// ownerCounts holds pod counts by owner.
type ownerCounts map[group]podCounts

// workloadTracker holds the downtime that the user has accepted, and checks that the owners whose pods the run has
// stopped get them back.
type workloadTracker struct {
	*session.Session
	reader *groupReader
	lags   map[group]statusLag
	// mayBeDown is the set of groups whose downtime the plan names.
	mayBeDown map[group]bool
	// accepted lists the values of -accept-downtime. acceptsAll is true after a forced removal.
	accepted   []string
	acceptsAll bool
	// givenUp is the set of accepted owners whose pods the run no longer waits for.
	givenUp map[group]bool
	// stranded holds the UIDs of the pods whose loss the plan names, because no machine can run them after a removal.
	stranded map[string]bool
	// apart lists, by machine, the sets of machines that must not all be in one batch, because a group would be down.
	apart map[*session.Node][]session.Nodes
	// baselines holds the counts that the plan has found. before holds those of the owners whose pods the run has
	// stopped.
	baselines, before ownerCounts
	// lastNode maps each owner to the node on which the run last stopped one of its pods.
	lastNode map[group]*session.Node
	// unverified is the set of owners that have not passed a check since their node was uncordoned.
	unverified map[group]bool
	// down is the set of owners with pods that can run again only when their machines are uncordoned.
	down map[group]bool
	// placements has the pod counts, before the change, of each owner whose pods stay with their data.
	placements []placement
	// awaitsUncordon is true while drained nodes wait to be uncordoned. Unschedulable pods are tolerated during that
	// time.
	awaitsUncordon bool
	// batchSize is the number of machines that are being changed.
	batchSize int
	// annotatedNodes are the Nodes whose eviction records list the unverified owners.
	annotatedNodes session.Nodes
}

func newWorkloadTracker(s *session.Session, accepted []string) *workloadTracker {
	return &workloadTracker{Session: s, reader: newGroupReader(s.API), lags: map[group]statusLag{}, mayBeDown: map[group]bool{},
		accepted: accepted, givenUp: map[group]bool{}, stranded: map[string]bool{}, baselines: ownerCounts{}, before: ownerCounts{},
		apart:    map[*session.Node][]session.Nodes{},
		lastNode: map[group]*session.Node{}, unverified: map[group]bool{}, down: map[group]bool{}}
}

// isMidChange reports whether some pods cannot recover yet, because their machines are still being changed.
func (l *workloadTracker) isMidChange() bool { return l.awaitsUncordon || len(l.down) > 0 }

// endChange ends the exceptions of isMidChange.
func (l *workloadTracker) endChange() {
	clear(l.down)
	l.awaitsUncordon = false
}

// updateBaseline counts an owner's pods, and returns the counts that the run must preserve. An owner that misses pods
// keeps its earlier counts. Pods that have crashed before do not raise the counts, because their replacements are
// Ready for a while too.
func (l *workloadTracker) updateBaseline(ctx context.Context, owner group) (podCounts, error) {
	earlier, isKnown := l.baselines[owner]
	s, err := l.compare(ctx, owner, earlier)
	if err != nil || s.missingReady() > 0 {
		return earlier, err
	}
	counts := s.now
	if isKnown {
		counts.crashing = earlier.crashing
	}
	counts.Ready = max(s.expected(), min(counts.Ready, counts.wanted-counts.crashing))
	l.baselines[owner] = counts
	return counts, nil
}

// trackOwners notes what the owners of serving pods must get back, before these pods stop. It also stores that in the
// eviction records of the pods' nodes.
func (l *workloadTracker) trackOwners(ctx context.Context, nodes session.Nodes, pods []kubeapi.Pod) error {
	if err := l.reader.resolveOwners(ctx, pods...); err != nil {
		return err
	}
	pods = pick.Where(pods, func(p kubeapi.Pod) bool { return hasOwner(p) && isServing(p) && !l.givenUp[l.reader.ownerOf(p)] })
	kept := ownerCounts{}
	for _, pod := range pods {
		owner := l.reader.ownerOf(pod)
		counts, isRead := kept[owner]
		if !isRead {
			var err error
			counts, err = l.updateBaseline(ctx, owner)
			if err != nil {
				return err
			}
		}
		if l.stranded[pod.Metadata.UID] {
			counts.Ready--
		}
		kept[owner] = counts
	}
	for _, n := range nodes {
		own := ownerCounts{}
		for _, pod := range pods {
			if owner := l.reader.ownerOf(pod); pod.Spec.NodeName == n.Name && kept[owner].Ready > 0 {
				own[owner] = kept[owner]
				l.track(owner, kept[owner], n)
			}
		}
		if err := l.addToEvictionRecord(ctx, n, own); err != nil {
			return err
		}
	}
	return nil
}

// resumeFromRecord tracks the owners that an earlier run has recorded on a Node, and returns them.
func (l *workloadTracker) resumeFromRecord(n *session.Node) (resumed []group, err error) {
	earlier, err := l.parseEvictionRecord(n)
	for owner, before := range earlier {
		if owner.Kind == vanishedNodeKind || l.isAccepted(owner) {
			continue
		}
		if before.Ready > l.baselines[owner].Ready {
			l.baselines[owner] = before
		}
		l.track(owner, before, n)
		resumed = append(resumed, owner)
	}
	return resumed, err
}

func (l *workloadTracker) track(owner group, before podCounts, home *session.Node) {
	l.before[owner] = before
	l.lastNode[owner] = home
	l.unverified[owner] = true
	if !slices.Contains(l.annotatedNodes, home) {
		l.annotatedNodes = append(l.annotatedNodes, home)
	}
}

func (l *workloadTracker) untrack(owner group) {
	delete(l.before, owner)
	delete(l.baselines, owner)
	delete(l.unverified, owner)
}

// longestProbation returns the time by which the probation of new pods extends a wait for them.
func (l *workloadTracker) longestProbation(owners ownerCounts) (longest time.Duration) {
	for owner := range owners {
		longest = max(longest, l.reader.sources[owner].probation())
	}
	return longest
}

// maxFullyCheckedOwners is the number of verified owners up to which each check still reads every owner.
const maxFullyCheckedOwners = 20

// ownersToCheck returns the owners whose pods a check must count. If a long run has many verified owners, it skips
// those whose controllers report all pods as Ready in the overview. overview may be nil.
func (l *workloadTracker) ownersToCheck(overview *health.Overview) ownerCounts {
	open := maps.Clone(l.before)
	if overview == nil || len(open)-len(l.unverified) <= maxFullyCheckedOwners {
		return open
	}
	incomplete := map[group]bool{}
	for _, controller := range overview.Incomplete {
		incomplete[l.reader.owners[group(controller)]] = true
	}
	maps.DeleteFunc(open, func(owner group, _ podCounts) bool {
		return l.reader.sources[owner].isBuiltin() && !l.unverified[owner] && !incomplete[owner]
	})
	return open
}

// findDegraded returns the owners that do not have their pods back, and deletes the other owners from the map open.
// After an error, the result covers only the owners that could be read.
func (l *workloadTracker) findDegraded(ctx context.Context, open ownerCounts) (degraded []replicaComparison, err error) {
	for _, owner := range sortedGroups(open) {
		s, err := l.compare(ctx, owner, open[owner])
		if err != nil {
			return degraded, err
		}
		if l.isDegraded(s) {
			degraded = append(degraded, s)
		} else {
			delete(open, owner)
		}
	}
	return degraded, nil
}

// isDegraded reports whether an owner lacks pods that it could have by now.
func (l *workloadTracker) isDegraded(s replicaComparison) bool {
	switch {
	case !l.unverified[s.owner] && s.before.Revision != s.now.Revision: // it had recovered, and somebody has edited it since
		return false
	case s.missingReady() == 0: // a probation overlaps with the machine's change
		return l.unverified[s.owner] && !l.isMidChange() && s.now.working < s.expected()
	case l.down[s.owner], l.awaitsUncordon && s.isWaitingForNode():
		return false
	}
	// Pods that exist may depend on an owner that is down, as an application depends on its database.
	return len(l.down) == 0 || s.now.existing < s.expected()
}

// markVerified is called after a successful check. It marks all owners as verified, and removes the eviction records
// from the Nodes. It does nothing while announced downtime or a cordon exempts pods from the check.
func (l *workloadTracker) markVerified(ctx context.Context) error {
	if l.isMidChange() {
		return nil
	}
	clear(l.unverified)
	noted := l.annotatedNodes
	l.annotatedNodes = nil
	return l.removeEvictionRecords(ctx, noted)
}
