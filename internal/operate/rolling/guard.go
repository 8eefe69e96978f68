package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// ErrWorse says that a machine or a workload is worse than before, and that nothing explains the loss.
var ErrWorse = errors.New("the cluster is worse than before")

// Guard holds the rule of a rolling run: every machine that the run has changed, every other node of the spec, and
// every workload whose pods the run has stopped, is no worse than before. A loss needs a positive explanation.
//
// The run calls Check before each batch, before each step that cannot be undone, and at its end.
type Guard struct {
	*session.Session
	gate      *Gate
	workloads *ledger
	// checking serializes Check, which each machine of a batch calls before its reboot. It is the ControlPlane's mutex,
	// because both read and call machines outside the batch.
	checking *sync.Mutex
	// wasReady has the Nodes that were Ready when the run began.
	wasReady map[*session.Node]bool
	// listedReady has the condition Ready of each Node in the last list, by its UID.
	listedReady map[string]bool
	// changed are the machines that the run has finished, the latest last. busy are those that it is changing now.
	changed, busy session.Nodes
}

// NewGuard records the Nodes. gate is nil for a run in which no changed machine stays in the cluster.
func NewGuard(drainer *Drainer, gate *Gate) *Guard {
	g := &Guard{Session: drainer.Session, gate: gate, workloads: drainer.workloads, checking: &drainer.plane.asking,
		wasReady: map[*session.Node]bool{}}
	var list []kubeapi.Node
	for _, n := range g.Nodes() {
		g.wasReady[n] = n.Object.Ready()
		list = append(list, n.Object)
	}
	g.noteList(list)
	return g
}

// Begin exempts the machines of a batch from Check. Their Visits judge them meanwhile.
func (g *Guard) Begin(batch ...*session.Node) { g.busy = batch }

// End makes Check cover the machines of the batch.
func (g *Guard) End() {
	g.changed = append(pick.Without(g.changed, g.busy), g.busy...)
	g.busy = nil
}

// HasChanges reports whether the run has finished a batch.
func (g *Guard) HasChanges() bool { return len(g.changed) > 0 }

// Uncordoned says that the run has lifted all its cordons, so no pod has to wait for a machine any longer.
func (g *Guard) Uncordoned() {
	g.workloads.inOutage = false
	g.workloads.awaitsUncordon = false
}

// Check waits up to the timeout for proof that the rule holds. If it finds a loss, it returns ErrWorse, and records the
// loss in the cluster, so that later runs stop too. Any other error means that the result is unknown.
func (g *Guard) Check(ctx context.Context) error {
	g.checking.Lock()
	defer g.checking.Unlock()
	overview := g.Overview(ctx)
	open := g.workloads.toCheck(overview)
	var machines []lostMachine
	var short []shortfall
	err := g.Await(ctx, g.Timeout, func() error {
		var machinesUnknown, workloadsUnknown error
		machines, machinesUnknown = g.lostMachines(ctx, overview)
		overview = nil // it gets old during the wait
		short, workloadsUnknown = g.workloads.shortfalls(ctx, open)
		return cmp.Or(summarize(machines, short), machinesUnknown, workloadsUnknown)
	})
	switch {
	case err == nil:
		return g.workloads.settle(ctx)
	case ctx.Err() != nil:
		return err
	case len(machines)+len(short) == 0:
		return fmt.Errorf("gen cannot tell whether the cluster is as healthy as before: %w", err)
	}
	failures := []error{ErrWorse}
	for _, lost := range machines {
		failures = append(failures, g.holdMachine(ctx, lost))
	}
	if len(short) > 0 {
		failures = append(failures, g.workloads.explain(ctx, short), g.workloads.remember(ctx, short))
	}
	return errors.Join(failures...)
}

// summarize returns the first loss, for the progress line of a wait.
func summarize(machines []lostMachine, short []shortfall) error {
	if len(machines) > 0 {
		return fmt.Errorf("%s: %w", machines[0].node.Name, machines[0].cause)
	}
	if len(short) > 0 {
		return short[0]
	}
	return nil
}

// CheckEarlierRuns fails while a loss that an earlier run has recorded lasts. The user has named the machines in
// repaired, so a workload that needs one of them does not stop the run.
func (g *Guard) CheckEarlierRuns(ctx context.Context, repaired ...*session.Node) error {
	if err := g.workloads.checkRecords(ctx, g.Timeout, repaired); err != nil {
		return fmt.Errorf("since an earlier run, %w", err)
	}
	return nil
}

// HasEarlierLoss reports whether CheckEarlierRuns would have to wait now.
func (g *Guard) HasEarlierLoss(ctx context.Context) bool {
	return g.workloads.checkRecords(ctx, 0, nil) != nil
}

// WatchPods is for machines whose pods stop without a drain. Check covers their workloads after Uncordoned.
func (g *Guard) WatchPods(ctx context.Context, machines ...*session.Node) error {
	for _, n := range machines {
		pods, err := Evictable(ctx, g.Session, n)
		if err != nil {
			return err
		}
		if _, err := g.workloads.record(ctx, session.Nodes{n}, pods); err != nil {
			return err
		}
		if slices.ContainsFunc(pods, isServing) {
			g.workloads.inOutage = true
		}
	}
	return nil
}

// Resume takes over the workloads that an earlier run has recorded on these machines. Check covers them after Uncordoned.
func (g *Guard) Resume(machines ...*session.Node) error {
	for _, n := range pick.Where(machines, HasRecord) {
		if err := g.workloads.adopt(n); err != nil {
			return err
		}
		g.workloads.inOutage = true
	}
	return nil
}

// AcceptLoss stops watching the workloads on a machine, because the plan says that they may lose their pods.
func (g *Guard) AcceptLoss(ctx context.Context, n *session.Node) error {
	pods, err := Evictable(ctx, g.Session, n)
	if err != nil {
		return err
	}
	g.checking.Lock()
	defer g.checking.Unlock()
	for _, pod := range pods {
		g.workloads.drop(workloadOf(pod))
	}
	return nil
}

// AcceptAllLosses stops watching all workloads.
func (g *Guard) AcceptAllLosses() {
	for w := range g.workloads.before {
		g.workloads.drop(w)
	}
}
