package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// ErrClusterDegraded means that a machine or a workload is less healthy than before, and that gen has found no
// harmless explanation.
var ErrClusterDegraded = errors.New("the cluster is worse than before")

// Guard enforces the safety rule of a rolling run. The following must be at least as healthy as before the run:
//
//   - every machine that the run has changed
//   - every other node of the spec
//   - every workload whose pods the run has stopped
//
// A regression is tolerated only with evidence of a harmless cause, such as a scale-down. The run calls Check before
// each batch, before each irreversible step, and at its end.
type Guard struct {
	*session.Session
	gate      *Gate
	workloads *workloadTracker
	// callMutex serializes Check, which each machine of a batch calls before its reboot. The mutex is shared with
	// ControlPlane, because both types refresh and call machines outside the batch.
	callMutex *sync.Mutex
	// wasReady records whether each Node was Ready when the run began.
	wasReady map[*session.Node]bool
	// listedReady records whether each Node was Ready in the most recent Node list, by UID.
	listedReady map[string]bool
	// changed lists the machines that the run has finished, in that order. currentBatch lists the machines that the
	// run is changing now.
	changed, currentBatch session.Nodes
}

// NewGuard returns a Guard, and records which Nodes are Ready. gate may be nil if no changed machine stays in the
// cluster, as in gen remove.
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

// BeginBatch exempts the machines of a batch from Check until EndBatch. Their NodeUpdates check them in the meantime.
func (g *Guard) BeginBatch(batch ...*session.Node) {
	g.currentBatch = batch
	g.workloads.batchSize = len(batch)
}

// EndBatch marks the machines of the current batch as changed, so that Check covers them again.
func (g *Guard) EndBatch() {
	g.changed = append(pick.Without(g.changed, g.currentBatch), g.currentBatch...)
	g.currentBatch = nil
}

// HasChanges reports whether the run has finished a batch.
func (g *Guard) HasChanges() bool { return len(g.changed) > 0 }

// MarkAllUncordoned records that the run has removed all of its cordons. From then on, Check tolerates neither
// unschedulable pods nor announced downtime.
func (g *Guard) MarkAllUncordoned() { g.workloads.endChange() }

// Check waits up to the timeout until no machine or workload is less healthy than before, and new pods have passed
// their probation. It skips the machines of the current batch.
//
// If a regression remains, Check returns ErrClusterDegraded. It also records the regressions of workloads and changed
// machines in the cluster, so that later runs stop too. Any other error means that the result is unknown.
func (g *Guard) Check(ctx context.Context) error {
	g.callMutex.Lock()
	defer g.callMutex.Unlock()
	overview := g.Overview(ctx)
	machines, degraded, err := g.awaitRecovery(ctx, overview, g.workloads.ownersToCheck(overview))
	for ctx.Err() == nil && len(machines) == 0 && g.workloads.giveUpAccepted(degraded) {
		machines, degraded, err = g.awaitRecovery(ctx, nil, g.workloads.ownersToCheck(nil))
	}
	switch {
	case err == nil:
		return errors.Join(g.workloads.markVerified(ctx), g.workloads.checkPlacements(ctx))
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

// awaitRecovery waits up to the timeout for the machines and the workloads in open, and returns those that are still
// degraded. They need not all be healthy at the same moment, which in a large cluster they may never be.
func (g *Guard) awaitRecovery(ctx context.Context, overview *health.Overview, open ownerCounts) (machines []degradedMachine,
	degraded []replicaComparison, err error) {
	seenHealthy := map[*session.Node]bool{}
	err = g.Await(ctx, g.Timeout+g.workloads.longestProbation(open), func() error {
		var machinesUnknown, workloadsUnknown error
		hasWaited := len(degraded) > 0
		degraded, workloadsUnknown = g.workloads.findDegraded(ctx, open)
		if hasWaited && len(degraded) == 0 { // a machine may have failed in the meantime
			clear(seenHealthy)
		}
		machines, machinesUnknown = g.findDegradedMachines(ctx, overview, seenHealthy)
		overview = nil // the overview is stale on later attempts
		return cmp.Or(firstRegression(machines, degraded), machinesUnknown, workloadsUnknown)
	})
	return machines, degraded, err
}

// firstRegression returns the first degraded machine or workload as an error, or nil. A wait prints this error as its
// progress line.
func firstRegression(machines []degradedMachine, degraded []replicaComparison) error {
	if len(machines) > 0 {
		return fmt.Errorf("%s: %w", machines[0].node.Name, machines[0].cause)
	}
	if len(degraded) > 0 {
		return degraded[0]
	}
	return nil
}

// CheckEarlierRuns returns an error if a regression that an earlier run has recorded still exists. repaired lists the
// machines that the user has selected for this run. A workload that depends on one of these machines does not block
// the run.
func (g *Guard) CheckEarlierRuns(ctx context.Context, repaired ...*session.Node) error {
	if err := g.workloads.checkEarlierRecords(ctx, g.Timeout, repaired); err != nil {
		return fmt.Errorf("since an earlier run, %w", err)
	}
	return nil
}

// HasEarlierRegression reports whether CheckEarlierRuns would currently have to wait.
func (g *Guard) HasEarlierRegression(ctx context.Context) bool {
	return g.workloads.checkEarlierRecords(ctx, 0, nil) != nil
}

// TrackWorkloads records the workloads whose pods are still on machines that will stop them. The Guard checks these
// workloads only after the caller has called MarkAllUncordoned.
func (g *Guard) TrackWorkloads(ctx context.Context, machines ...*session.Node) error {
	for _, n := range machines {
		pods, err := ListPodsToEvict(ctx, g.Session, n)
		if err != nil {
			return err
		}
		if err := g.workloads.trackOwners(ctx, session.Nodes{n}, pods); err != nil {
			return err
		}
		for _, pod := range pick.Where(pods, func(p kubeapi.Pod) bool { return hasOwner(p) && isServing(p) }) {
			g.workloads.down[g.workloads.reader.ownerOf(pod)] = true
		}
	}
	return nil
}

// ResumeTracking tracks the workloads that an earlier run has recorded on these machines. Check covers these workloads
// after MarkAllUncordoned.
func (g *Guard) ResumeTracking(machines ...*session.Node) error {
	for _, n := range pick.Where(machines, HasEvictionRecord) {
		resumed, err := g.workloads.resumeFromRecord(n)
		if err != nil {
			return err
		}
		for _, w := range resumed {
			g.workloads.down[w] = true
		}
	}
	return nil
}

// AcceptPodLoss stops tracking the workloads on a machine, because the plan has announced that they may lose their
// pods.
func (g *Guard) AcceptPodLoss(ctx context.Context, n *session.Node) error {
	pods, err := ListPodsToEvict(ctx, g.Session, n)
	if err != nil {
		return err
	}
	g.callMutex.Lock()
	defer g.callMutex.Unlock()
	if err := g.workloads.reader.resolveOwners(ctx, pods...); err != nil {
		return err
	}
	for _, pod := range pods {
		g.workloads.untrack(g.workloads.reader.ownerOf(pod))
	}
	return nil
}

// AcceptAllPodLosses ends all checks of workloads.
func (g *Guard) AcceptAllPodLosses() {
	g.workloads.acceptsAll = true
	for w := range g.workloads.before {
		g.workloads.untrack(w)
	}
}
