package rolling

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
)

// evictionRecordItem is one workload in a Node's eviction record, which is stored in rendezvous.EvictedAnnotation.
// Without the record, the next run would assume that a failing replacement was already failing before, and would evict
// the remaining replicas.
type evictionRecordItem struct {
	group
	podCounts
	Source podSource `json:"source"`
}

// vanishedNodeKind is the Kind of an evictionRecordItem for a pool machine that has disappeared. Such a machine has no
// Node of its own to annotate.
const vanishedNodeKind = "Node"

// HasEvictionRecord reports whether a Node lists workloads that gen has not seen healthy since it stopped their pods.
func HasEvictionRecord(n *session.Node) bool {
	return n.Object.Metadata.Annotations[rendezvous.EvictedAnnotation] != "" && !n.IsUnderMaintenance()
}

const (
	clearRecordsCommand = "kubectl annotate nodes --all " + rendezvous.EvictedAnnotation + "-"
	vanishedNodeAdvice  = "later runs stop too. If the change did not cause this, run:\n    " + clearRecordsCommand
)

func (l *workloadTracker) parseEvictionRecord(n *session.Node) (ownerCounts, error) {
	before := ownerCounts{}
	if !HasEvictionRecord(n) {
		return before, nil
	}
	var items []evictionRecordItem
	if err := json.Unmarshal([]byte(n.Object.Metadata.Annotations[rendezvous.EvictedAnnotation]), &items); err != nil {
		return nil, fmt.Errorf("the list of pods evicted from %s is damaged: %w\n  if your workloads are healthy, run:\n    %s",
			n.Name, err, clearRecordsCommand)
	}
	for _, item := range items {
		before[item.group] = item.podCounts
		if _, isTracked := l.before[item.group]; !isTracked {
			l.lags[item.group] = statusLag{isUnknown: true}
		}
		if _, isKnown := l.reader.sources[item.group]; isKnown {
			continue
		}
		if item.Source.Resource == "" && (item.Kind == "ReplicaSet" || item.Kind == "StatefulSet") { // a record may omit this path
			item.Source.Resource = builtinPath(item.group)
		}
		l.reader.sources[item.group] = item.Source
	}
	return before, nil
}

// addToEvictionRecord adds workloads to a Node's eviction record. For a workload that is already listed, it keeps the
// entry with more Ready pods.
func (l *workloadTracker) addToEvictionRecord(ctx context.Context, n *session.Node, added ownerCounts) error {
	all, err := l.parseEvictionRecord(n)
	if err != nil || len(added) == 0 {
		return err
	}
	for w, before := range added {
		if before.Ready >= all[w].Ready {
			all[w] = before
		}
	}
	var items []evictionRecordItem
	for _, w := range sortedGroups(all) {
		items = append(items, evictionRecordItem{w, all[w], l.reader.sources[w]})
	}
	text, err := json.Marshal(items)
	if err != nil {
		return err
	}
	return l.setEvictionAnnotation(ctx, n, string(text))
}

// setEvictionAnnotation sets a Node's eviction record, or removes the record if value is nil.
func (l *workloadTracker) setEvictionAnnotation(ctx context.Context, n *session.Node, value any) error {
	err := l.API.Patch(ctx, n.Path(), object{"metadata": object{"annotations": object{rendezvous.EvictedAnnotation: value}}})
	gone := l.RefreshNode(ctx, n)
	if errors.Is(gone, session.ErrNodeGone) {
		return nil
	}
	return cmp.Or(err, gone)
}

// removeEvictionRecords removes the eviction records from nodes. It skips nodes that gen has left cordoned, because
// some evicted pods may be waiting to return to them.
func (l *workloadTracker) removeEvictionRecords(ctx context.Context, nodes session.Nodes) error {
	done := pick.Where(session.StillInCluster(nodes), func(n *session.Node) bool { return HasEvictionRecord(n) && !IsCordonedByGen(n) })
	return session.InParallel(func(ctx context.Context, n *session.Node) error { return l.setEvictionAnnotation(ctx, n, nil) })(ctx, done)
}

// recordDegraded stores degraded workloads in eviction records, so that later runs stop too. If a workload's node has
// left the cluster, the record is stored on the first control plane.
func (l *workloadTracker) recordDegraded(ctx context.Context, degraded []replicaComparison) error {
	byHome := map[*session.Node]ownerCounts{}
	for _, s := range degraded {
		home := l.lastNode[s.owner]
		if !slices.Contains(l.Nodes(), home) {
			home = l.Nodes()[0]
		}
		if byHome[home] == nil {
			byHome[home] = ownerCounts{}
		}
		byHome[home][s.owner] = s.before
	}
	var failures []error
	for home, lost := range byHome {
		failures = append(failures, l.addToEvictionRecord(ctx, home, lost))
	}
	return errors.Join(failures...)
}

func (l *workloadTracker) recordVanishedNode(ctx context.Context, n *session.Node) error {
	return l.recordDegraded(ctx, []replicaComparison{{owner: group{Kind: vanishedNodeKind, Name: n.Name}}})
}

// checkEarlierRecords waits until the workloads in the eviction records of earlier runs have recovered, and then
// removes these records. A plan passes a limit of zero. See Guard.CheckEarlierRuns for the parameter repaired.
func (l *workloadTracker) checkEarlierRecords(ctx context.Context, limit time.Duration, repaired session.Nodes) error {
	recorded := pick.Where(pick.Without(l.Nodes(), l.annotatedNodes), HasEvictionRecord)
	isPlanning := limit == 0
	for _, n := range recorded {
		owners, err := l.parseEvictionRecord(n)
		if err != nil {
			return err
		}
		if !isPlanning {
			limit = max(limit, l.Timeout+l.longestProbation(owners))
		}
	}
	var degraded []replicaComparison
	var recovered session.Nodes
	err := l.Await(ctx, limit, func() error {
		degraded = nil
		recovered = nil
		for _, n := range recorded {
			own, isExempt, err := l.checkNodeRecord(ctx, n, repaired, !isPlanning)
			if err != nil {
				return err
			}
			if len(own) == 0 && !isExempt {
				recovered = append(recovered, n)
			}
			for _, s := range own {
				if !slices.ContainsFunc(degraded, func(other replicaComparison) bool { return other.owner == s.owner }) {
					degraded = append(degraded, s)
				}
			}
		}
		return firstRegression(nil, degraded)
	})
	switch {
	case isPlanning: // planning must not change the cluster
		return err
	case err == nil:
		return l.removeEvictionRecords(ctx, recovered)
	case len(degraded) > 0 && ctx.Err() == nil:
		return errors.Join(ErrClusterDegraded, l.explainDegraded(ctx, degraded))
	}
	return err
}

// checkNodeRecord returns the degraded workloads in one Node's record that block the run. isExempt is true if another
// workload is degraded too, but may recover when a machine in repaired is changed.
func (l *workloadTracker) checkNodeRecord(ctx context.Context, n *session.Node, repaired session.Nodes, needsProbation bool) (
	degraded []replicaComparison, isExempt bool, err error) {
	before, err := l.parseEvictionRecord(n)
	if err != nil {
		return nil, false, session.Permanent(err)
	}
	for w := range before {
		if w.Kind == vanishedNodeKind {
			return nil, false, session.Permanent(fmt.Errorf("%w\n%s: %w\n  %s", ErrClusterDegraded, w.Name, errNodeVanished,
				vanishedNodeAdvice))
		}
	}
	for _, owner := range slices.DeleteFunc(sortedGroups(before), l.isAccepted) {
		s, err := l.compare(ctx, owner, before[owner])
		if err != nil {
			return nil, false, err
		}
		if s.missingReady() == 0 && needsProbation && s.now.working < s.expected() {
			degraded = append(degraded, s)
		}
		if s.missingReady() == 0 || (IsCordonedByGen(n) && s.isWaitingForNode()) {
			continue
		}
		mayRecover, err := l.mayRecoverWithRepair(ctx, s, n, repaired)
		if err != nil {
			return nil, false, err
		}
		isExempt = isExempt || mayRecover
		if !mayRecover {
			degraded = append(degraded, s)
		}
	}
	return degraded, isExempt, nil
}

// mayRecoverWithRepair reports whether changing one of the nodes may fix a workload. That is the case if an unready
// pod of the workload is on such a node, or if a pod has been unschedulable since its eviction from such a node.
func (l *workloadTracker) mayRecoverWithRepair(ctx context.Context, s replicaComparison, home *session.Node, nodes session.Nodes) (bool,
	error) {
	if len(nodes) == 0 {
		return false, nil
	}
	pods, err := l.reader.listPods(ctx, s.owner, "")
	failsThere := slices.ContainsFunc(pods, func(p kubeapi.Pod) bool { return isUnready(p) && nodes.Has(p.Spec.NodeName) })
	servesThere := slices.ContainsFunc(pods, func(p kubeapi.Pod) bool { return isServing(p) && nodes.Has(p.Spec.NodeName) })
	return failsThere || (s.isWaitingForNode() && nodes.Has(home.Name) && !servesThere), err
}
