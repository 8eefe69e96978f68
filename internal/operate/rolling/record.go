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

// recordItem is an item of rendezvous.EvictedAnnotation. Without this record, the next run would take a failing
// replacement for a pod that was already failing, and evict the remaining replicas.
type recordItem struct {
	workload
	tally
	Source source `json:"source"`
}

// vanishedKind is the kind of an item for a pool machine that has disappeared, and so has no Node for a mark of its own.
const vanishedKind = "Node"

// HasRecord reports whether a Node lists workloads that gen has not seen healthy since it stopped their pods.
func HasRecord(n *session.Node) bool {
	return n.Object.Metadata.Annotations[rendezvous.EvictedAnnotation] != ""
}

const (
	forgetRecords  = "kubectl annotate nodes --all " + rendezvous.EvictedAnnotation + "-"
	acceptVanished = "later runs stop too. If the change did not cause this, run:\n    " + forgetRecords
)

func (l *ledger) recordOf(n *session.Node) (replicas, error) {
	before := replicas{}
	if !HasRecord(n) {
		return before, nil
	}
	var items []recordItem
	if err := json.Unmarshal([]byte(n.Object.Metadata.Annotations[rendezvous.EvictedAnnotation]), &items); err != nil {
		return nil, fmt.Errorf("the list of pods evicted from %s is damaged: %w\n  if your workloads are healthy, run:\n    %s",
			n.Name, err, forgetRecords)
	}
	for _, item := range items {
		before[item.workload] = item.tally
		if _, isWatched := l.before[item.workload]; !isWatched {
			item.Source.Controller = "" // its status may be older than the earlier run's evictions
			l.census.sources[item.workload] = item.Source
		}
	}
	return before, nil
}

// addToRecord keeps the higher number of Ready pods for a workload that the Node lists already.
func (l *ledger) addToRecord(ctx context.Context, n *session.Node, added replicas) error {
	all, err := l.recordOf(n)
	if err != nil || len(added) == 0 {
		return err
	}
	for w, before := range added {
		if before.Ready >= all[w].Ready {
			all[w] = before
		}
	}
	var items []recordItem
	for _, w := range all.sorted() {
		items = append(items, recordItem{w, all[w], l.census.sources[w]})
	}
	text, err := json.Marshal(items)
	if err != nil {
		return err
	}
	return l.annotate(ctx, n, string(text))
}

// annotate removes the annotation if the value is nil.
func (l *ledger) annotate(ctx context.Context, n *session.Node, value any) error {
	err := l.API.Patch(ctx, n.Path(), object{"metadata": object{"annotations": object{rendezvous.EvictedAnnotation: value}}})
	gone := l.Refresh(ctx, n)
	if errors.Is(gone, session.ErrGone) {
		return nil
	}
	return cmp.Or(err, gone)
}

// forget keeps the record of a node that is still cordoned, because some of its pods may be waiting for that node.
func (l *ledger) forget(ctx context.Context, nodes session.Nodes) error {
	done := pick.Where(session.Present(nodes), func(n *session.Node) bool { return HasRecord(n) && !IsCordoned(n) })
	return session.AtOnce(func(ctx context.Context, n *session.Node) error { return l.annotate(ctx, n, nil) })(ctx, done)
}

// remember records losses for later runs. The first control plane stands in for a node that has left.
func (l *ledger) remember(ctx context.Context, short []shortfall) error {
	byHome := map[*session.Node]replicas{}
	for _, s := range short {
		home := l.homes[s.workload]
		if !slices.Contains(l.Nodes(), home) {
			home = l.Nodes()[0]
		}
		if byHome[home] == nil {
			byHome[home] = replicas{}
		}
		byHome[home][s.workload] = s.before
	}
	var failures []error
	for home, lost := range byHome {
		failures = append(failures, l.addToRecord(ctx, home, lost))
	}
	return errors.Join(failures...)
}

func (l *ledger) rememberVanished(ctx context.Context, n *session.Node) error {
	return l.remember(ctx, []shortfall{{workload: workload{Kind: vanishedKind, Name: n.Name}}})
}

// checkRecords waits until the workloads in the records of earlier runs have their pods again, and then removes these
// records. See Guard.CheckEarlierRuns for repaired.
func (l *ledger) checkRecords(ctx context.Context, limit time.Duration, repaired session.Nodes) error {
	recorded := pick.Where(pick.Without(l.Nodes(), l.noted), HasRecord)
	var short []shortfall
	var recovered session.Nodes
	err := l.Await(ctx, limit, func() error {
		short = nil
		recovered = nil
		for _, n := range recorded {
			own, isExempt, err := l.checkRecord(ctx, n, repaired)
			if err != nil {
				return err
			}
			if len(own) == 0 && !isExempt {
				recovered = append(recovered, n)
			}
			for _, s := range own {
				if !slices.ContainsFunc(short, func(other shortfall) bool { return other.workload == s.workload }) {
					short = append(short, s)
				}
			}
		}
		return summarize(nil, short)
	})
	switch {
	case limit == 0: // a plan changes nothing
		return err
	case err == nil:
		return l.forget(ctx, recovered)
	case len(short) > 0 && ctx.Err() == nil:
		return errors.Join(ErrWorse, l.explain(ctx, short))
	}
	return err
}

// checkRecord returns the workloads of one Node's record that stop the run, and whether others miss pods too.
func (l *ledger) checkRecord(ctx context.Context, n *session.Node, repaired session.Nodes) (short []shortfall, isExempt bool, err error) {
	before, err := l.recordOf(n)
	if err != nil {
		return nil, false, session.Permanent(err)
	}
	for w := range before {
		if w.Kind == vanishedKind {
			return nil, false, session.Permanent(fmt.Errorf("%w\n%s: %w\n  %s", ErrWorse, w.Name, errVanished, acceptVanished))
		}
	}
	compared, err := l.census.compare(ctx, before)
	if err != nil {
		return nil, false, err
	}
	for _, s := range compared {
		if s.missing() == 0 || (IsCordoned(n) && s.waitsForNode()) {
			continue
		}
		mayRecover, err := l.needsOneOf(ctx, s, n, repaired)
		if err != nil {
			return nil, false, err
		}
		isExempt = isExempt || mayRecover
		if !mayRecover {
			short = append(short, s)
		}
	}
	return short, isExempt, nil
}

// needsOneOf reports whether a change of one of the nodes may fix a workload: its unready pod is there, or its pod has
// had no node since it left that one.
func (l *ledger) needsOneOf(ctx context.Context, s shortfall, home *session.Node, nodes session.Nodes) (bool, error) {
	if len(nodes) == 0 {
		return false, nil
	}
	pods, err := l.census.podsOf(ctx, s.workload)
	failsThere := slices.ContainsFunc(pods, func(p kubeapi.Pod) bool { return isUnready(p) && nodes.Has(p.Spec.NodeName) })
	servesThere := slices.ContainsFunc(pods, func(p kubeapi.Pod) bool { return isServing(p) && nodes.Has(p.Spec.NodeName) })
	return failsThere || (s.waitsForNode() && nodes.Has(home.Name) && !servesThere), err
}
