package rolling

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"muster/internal/operate/session"
)

// MaxUnavailable is the number or percentage of workers that may be drained, or restart services, at the same time.
// The zero value means one worker.
type MaxUnavailable struct {
	number    int
	isPercent bool
}

// ParseMaxUnavailable parses a number, or a percentage of the cluster's workers.
func ParseMaxUnavailable(text string) (MaxUnavailable, error) {
	digits, isPercent := strings.CutSuffix(text, "%")
	number, err := strconv.Atoi(digits)
	if err != nil || number < 1 || (isPercent && number > 100) {
		return MaxUnavailable{}, errors.New("use a number of workers such as 3, or a percentage from 1% to 100%")
	}
	return MaxUnavailable{number, isPercent}, nil
}

// WorkerCount converts the limit to a number of workers, which is at least 1. A percentage is rounded down, like the
// maxUnavailable of a Deployment.
func (l MaxUnavailable) WorkerCount(workers int) int {
	if l.isPercent {
		return max(1, workers*l.number/100)
	}
	return max(1, l.number)
}

// MaxBatchSize limits the growing batches of a change that restarts nothing. A benchmark lowers it.
var MaxBatchSize = 64

// batchKind classifies machines. Only machines of the same kind share a batch. By default, the kinds are processed in
// the order of their constants.
type batchKind int

const (
	controlPlaneBatch batchKind = iota
	nonDisruptiveWorkerBatch
	disruptiveWorkerBatch
)

// Batch is a group of machines that change at the same time.
type Batch[M session.Machine] struct {
	Machines []M
	kind     batchKind
	// isDisruptive is true if the machines are drained, or restart services.
	isDisruptive bool
	// isResumed is true if an earlier run has stopped at these machines.
	isResumed bool
}

// Batcher splits machines into batches, and runs a phase on one batch at a time.
type Batcher[M session.Machine] struct {
	*session.Poller
	nodes   session.Nodes
	limit   MaxUnavailable
	between betweenHook
	guard   *Guard
	drains  func(M) bool
	// IrreversibleChanges returns the names of a machine's changes that cannot be rolled back, such as package
	// updates. The first machine to get each such change is alone in its batch.
	IrreversibleChanges func(M) []string
	// IsUrgent reports whether a machine's change must not wait for the Guard. It may be true only for a change that
	// cannot degrade the cluster.
	IsUrgent func(M) bool
}

// NewBatcher returns a Batcher. command is the value of -between, or "". drains reports whether a machine will be
// drained.
func NewBatcher[M session.Machine](guard *Guard, limit MaxUnavailable, command string, drains func(M) bool) Batcher[M] {
	return Batcher[M]{Poller: guard.Poller, nodes: guard.Nodes(), limit: limit, between: betweenHook{guard.Poller, command}, guard: guard,
		drains: drains, IrreversibleChanges: func(M) []string { return nil }, IsUrgent: func(M) bool { return false }}
}

// SplitIntoBatches splits the machines of a phase into batches. The first machine is alone in its batch, and so is
// each control plane. Machines at which an earlier run has stopped come first.
func (r Batcher[M]) SplitIntoBatches(machines []M, isDisruptive func(M) bool, workersFirst bool) (all []Batch[M]) {
	var singles []Batch[M]
	for _, n := range machines {
		singles = append(singles, newSingleMachineBatch(n, isDisruptive(n)))
	}
	slices.SortStableFunc(singles, func(a, b Batch[M]) int { return cmp.Compare(a.sortKey(workersFirst), b.sortKey(workersFirst)) })
	limit := r.limit.WorkerCount(len(r.nodes) - len(r.nodes.ControlPlanes()))
	room, nextQuiet := 0, 1
	tried := map[string]bool{}
	for _, single := range singles {
		known := len(tried)
		for _, item := range r.IrreversibleChanges(single.Machines[0]) {
			tried[item] = true
		}
		if len(tried) > known {
			all = append(all, single)
			room = 0
			continue
		}
		if last := len(all) - 1; room > 0 && r.canMergeBatches(all[last], single) {
			all[last].Machines = append(all[last].Machines, single.Machines...)
			room--
			continue
		}
		size := 1
		if single.kind == nonDisruptiveWorkerBatch {
			size = nextQuiet
			nextQuiet = min(2*nextQuiet, MaxBatchSize)
		} else if single.kind == disruptiveWorkerBatch && len(all) > 0 {
			size = limit
		}
		all = append(all, single)
		room = size - 1
	}
	return all
}

func newSingleMachineBatch[M session.Machine](n M, isDisruptive bool) Batch[M] {
	b := Batch[M]{Machines: []M{n}, kind: nonDisruptiveWorkerBatch, isDisruptive: isDisruptive, isResumed: HasUnfinishedChange(n.AsNode())}
	if n.AsNode().IsControlPlane {
		b.kind = controlPlaneBatch
	} else if isDisruptive {
		b.kind = disruptiveWorkerBatch
	}
	return b
}

func (b Batch[M]) sortKey(workersFirst bool) int {
	const kinds = int(disruptiveWorkerBatch) + 1
	turn := int(b.kind)
	if workersFirst && b.kind == controlPlaneBatch {
		turn = kinds
	}
	if !b.isResumed {
		turn += kinds + 1
	}
	return turn
}

// canMergeBatches reports whether two batches may be combined. They must be of the same kind, and must not drain all
// the nodes that could take their pods, or stop all pods of a group.
func (r Batcher[M]) canMergeBatches(b, single Batch[M]) bool {
	if b.kind != single.kind || b.isResumed != single.isResumed {
		return false
	}
	joined := slices.Concat(b.Machines, single.Machines)
	nodes := session.NodesOf(joined)
	if r.guard.workloads.completesGroup(single.Machines[0].AsNode(), nodes) {
		return false
	}
	return !slices.ContainsFunc(joined, func(n M) bool { return r.drains(n) && !HasOtherSchedulableNode(r.nodes, n.AsNode(), nodes...) })
}

// ForEachBatch returns a function that calls do for each batch in turn, and stops at the first failure. The Guard
// checks the cluster before each batch, and after the last batch. Batches with only urgent changes are not guarded.
func (r Batcher[M]) ForEachBatch(all []Batch[M], do func(context.Context, []M) error) func(context.Context) error {
	return func(ctx context.Context) error {
		total, done := 0, 0
		for _, b := range all {
			total += len(b.Machines)
		}
		begin := time.Now()
		for i, b := range all {
			if err := r.changeBatch(ctx, b, do); err != nil {
				return err
			}
			done += len(b.Machines)
			if len(all) > 2 && done < total {
				r.Progressf("  %d of %d machines%s", done, total, session.FormatTimeLeft(begin, i+1, len(all)))
			}
		}
		if !slices.ContainsFunc(all, r.needsGuard) {
			return nil
		}
		return r.guard.Check(ctx)
	}
}

func (r Batcher[M]) needsGuard(b Batch[M]) bool {
	return slices.ContainsFunc(b.Machines, func(n M) bool { return !r.IsUrgent(n) })
}

func (r Batcher[M]) changeBatch(ctx context.Context, b Batch[M], do func(context.Context, []M) error) error {
	machines := session.StillInCluster(b.Machines)
	if len(machines) == 0 {
		return nil
	}
	// Skip the -between command if an earlier run has already drained these machines. That run has waited for the
	// command, and the command might now wait for the evicted pods.
	isDrained := b.isResumed && !slices.ContainsFunc(machines, func(n M) bool { return !n.AsNode().Object.Spec.Unschedulable })
	if b.isDisruptive && !isDrained {
		if err := r.between.awaitSuccess(ctx, session.NodesOf(machines)); err != nil {
			return err
		}
	}
	if r.needsGuard(b) {
		if err := r.guard.Check(ctx); err != nil {
			return err
		}
		machines = session.StillInCluster(machines)
		r.guard.BeginBatch(session.NodesOf(machines)...)
		defer r.guard.EndBatch()
	}
	defer r.SummarizeProgress(ctx, session.NodesOf(machines))()
	return do(ctx, machines)
}
