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

// ErrClusterDegraded says that a machine or a workload is worse than before, and that nothing explains the loss.
var ErrClusterDegraded = errors.New("the cluster is worse than before")

// Guard holds the rule of a rolling run: every machine that the run has changed, every other node of the spec, and
// every workload whose pods the run has stopped, is no worse than before. A loss needs a positive explanation.
//
// The run calls Check before each batch, before each step that cannot be undone, and at its end.
type Guard struct {
	*session.Session
	gate      *Gate
	workloads *workloadTracker
	// callMutex serializes Check, which each machine of a batch calls before its reboot. It is the ControlPlane's mutex,
	// because both read and call machines outside the batch.
	callMutex *sync.Mutex
	// wasReady has the Nodes that were Ready when the run began.
	wasReady map[*session.Node]bool
	// listedReady has the condition Ready of each Node in the last list, by its UID.
	listedReady map[string]bool
	// changed are the machines that the run has finished, the latest last. busy are those that it is changing now.
	changed, currentBatch session.Nodes
}

// NewGuard records the Nodes. gate is nil for a run in which no changed machine stays in the cluster.
func NewGuard(drainer *Drainer, gate *Gate) *Guard {
	g := &Guard{Session: drainer.Session, gate: gate, workloads: drainer.workloads, callMutex: &drainer.controlPlane.callMutex,
		wasReady: map[*session.Node]bool{}}
	var list []kubeapi.Node
	for _, n := range g.Nodes() {
		g.wasReady[n] = n.Object.IsReady()
		list = append(list, n.Object)
	}
	g.recordNodeReadiness(list)
	return g
}

// BeginBatch exempts the machines of a batch from Check. Their Visits judge them meanwhile.
func (g *Guard) BeginBatch(batch ...*session.Node) { g.currentBatch = batch }

// EndBatch makes Check cover the machines of the batch.
func (g *Guard) EndBatch() {
	g.changed = append(pick.Without(g.changed, g.currentBatch), g.currentBatch...)
	g.currentBatch = nil
}

// HasChanges reports whether the run has finished a batch.
func (g *Guard) HasChanges() bool { return len(g.changed) > 0 }

// MarkAllUncordoned says that the run has lifted all its cordons, so no pod has to wait for a machine any longer.
func (g *Guard) MarkAllUncordoned() {
	g.workloads.inOutage = false
	g.workloads.awaitsUncordon = false
}

// Check waits up to the timeout for proof that the rule holds. If it finds a loss, it returns ErrClusterDegraded, and records the
// loss in the cluster, so that later runs stop too. Any other error means that the result is unknown.
func (g *Guard) Check(ctx context.Context) error {
	g.callMutex.Lock()
	defer g.callMutex.Unlock()
	overview := g.Overview(ctx)
	open := g.workloads.workloadsToCheck(overview)
	var machines []degradedMachine
	var degraded []replicaComparison
	err := g.Await(ctx, g.Timeout, func() error {
		var machinesUnknown, workloadsUnknown error
		machines, machinesUnknown = g.findDegradedMachines(ctx, overview)
		overview = nil // it gets old during the wait
		degraded, workloadsUnknown = g.workloads.findDegraded(ctx, open)
		return cmp.Or(firstRegression(machines, degraded), machinesUnknown, workloadsUnknown)
	})
	switch {
	case err == nil:
		return g.workloads.markVerified(ctx)
	case ctx.Err() != nil:
		return err
	case len(machines)+len(degraded) == 0:
		return fmt.Errorf("gen cannot tell whether the cluster is as healthy as before: %w", err)
	}
	failures := []error{ErrClusterDegraded}
	for _, lost := range machines {
		failures = append(failures, g.reportDegradedMachine(ctx, lost))
	}
	if len(degraded) > 0 {
		failures = append(failures, g.workloads.explainDegraded(ctx, degraded), g.workloads.recordDegraded(ctx, degraded))
	}
	return errors.Join(failures...)
}

// firstRegression returns the first loss, for the progress line of a wait.
func firstRegression(machines []degradedMachine, degraded []replicaComparison) error {
	if len(machines) > 0 {
		return fmt.Errorf("%s: %w", machines[0].node.Name, machines[0].cause)
	}
	if len(degraded) > 0 {
		return degraded[0]
	}
	return nil
}

// CheckEarlierRuns fails while a loss that an earlier run has recorded lasts. The user has named the machines in
// repaired, so a workload that needs one of them does not stop the run.
func (g *Guard) CheckEarlierRuns(ctx context.Context, repaired ...*session.Node) error {
	if err := g.workloads.checkEarlierRecords(ctx, g.Timeout, repaired); err != nil {
		return fmt.Errorf("since an earlier run, %w", err)
	}
	return nil
}

// HasEarlierRegression reports whether CheckEarlierRuns would have to wait now.
func (g *Guard) HasEarlierRegression(ctx context.Context) bool {
	return g.workloads.checkEarlierRecords(ctx, 0, nil) != nil
}

// TrackWorkloads is for machines whose pods stop without a drain. Check covers their workloads after Uncordoned.
func (g *Guard) TrackWorkloads(ctx context.Context, machines ...*session.Node) error {
	for _, n := range machines {
		pods, err := ListPodsToEvict(ctx, g.Session, n)
		if err != nil {
			return err
		}
		if _, err := g.workloads.trackWorkloads(ctx, session.Nodes{n}, pods); err != nil {
			return err
		}
		if slices.ContainsFunc(pods, isServing) {
			g.workloads.inOutage = true
		}
	}
	return nil
}

// ResumeTracking takes over the workloads that an earlier run has recorded on these machines. Check covers them after Uncordoned.
func (g *Guard) ResumeTracking(machines ...*session.Node) error {
	for _, n := range pick.Where(machines, HasEvictionRecord) {
		if err := g.workloads.resumeFromRecord(n); err != nil {
			return err
		}
		g.workloads.inOutage = true
	}
	return nil
}

// AcceptPodLoss stops watching the workloads on a machine, because the plan says that they may lose their pods.
func (g *Guard) AcceptPodLoss(ctx context.Context, n *session.Node) error {
	pods, err := ListPodsToEvict(ctx, g.Session, n)
	if err != nil {
		return err
	}
	g.callMutex.Lock()
	defer g.callMutex.Unlock()
	for _, pod := range pods {
		g.workloads.untrack(workloadOf(pod))
	}
	return nil
}

// AcceptAllPodLosses stops watching all workloads.
func (g *Guard) AcceptAllPodLosses() {
	for w := range g.workloads.before {
		g.workloads.untrack(w)
	}
}
