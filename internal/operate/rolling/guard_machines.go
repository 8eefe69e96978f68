package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// degradedMachine is a machine that is less healthy than before the run.
type degradedMachine struct {
	node  *session.Node
	cause error
}

var errNodeVanished = errors.New("its Node was deleted after its change, and no autoscaler had marked it")

// findDegradedMachines returns the machines that are less healthy than before the run. An error means that the list
// may be incomplete. It checks the pods and the problems only of machines that are not in seenHealthy, and adds those
// that pass.
func (g *Guard) findDegradedMachines(ctx context.Context, overview *health.Overview,
	seenHealthy map[*session.Node]bool) ([]degradedMachine, error) {
	causes := map[*session.Node]error{}
	if err := g.checkNodesReady(ctx, overview, causes); err != nil {
		return nil, err
	}
	finished := pick.Where(session.StillInCluster(g.changed),
		func(n *session.Node) bool { return causes[n] == nil && !g.currentBatch.Has(n.Name) })
	g.pingRecentMachines(ctx, finished, causes)
	open := pick.Where(finished, func(n *session.Node) bool { return !seenHealthy[n] })
	unknown := cmp.Or(g.checkNewProblems(ctx, open, causes), g.checkDaemonSets(ctx, open, causes))
	for _, n := range open {
		seenHealthy[n] = unknown == nil && causes[n] == nil
	}
	var lost []degradedMachine
	for n, cause := range causes {
		lost = append(lost, degradedMachine{n, cause})
	}
	slices.SortFunc(lost, func(a, b degradedMachine) int { return cmp.Compare(a.node.Name, b.node.Name) })
	return lost, unknown
}

func (g *Guard) recordNodeReadiness(list []kubeapi.Node) {
	g.listedReady = map[string]bool{}
	for _, node := range list {
		g.listedReady[node.Metadata.UID] = node.IsReady()
	}
}

// checkNodesReady adds a cause for each Node that must be Ready, but is not. Changed Nodes must be Ready, and so must
// the spec's Nodes that were Ready at the start. A changed pool machine may leave only if an autoscaler removes it.
// The Nodes are not listed again if the overview confirms the previous list.
func (g *Guard) checkNodesReady(ctx context.Context, overview *health.Overview, causes map[*session.Node]error) error {
	isChanged := map[*session.Node]bool{}
	for _, n := range g.changed {
		isChanged[n] = true
	}
	outside := pick.Without(slices.Collect(maps.Keys(g.wasReady)), g.currentBatch)
	mustBeReady := func(n *session.Node) bool {
		return isChanged[n] || (g.wasReady[n] && n.IsInSpec() && !n.IsUnderMaintenance())
	}
	lacksProof := func(n *session.Node) bool { return mustBeReady(n) && !g.listedReady[n.Object.Metadata.UID] }
	if overview != nil && overview.Nodes == health.NodeReadinessDigest(g.listedReady) && !slices.ContainsFunc(outside, lacksProof) {
		return nil
	}
	list, err := kubeapi.List[kubeapi.Node](ctx, g.API, "/api/v1/nodes")
	if err != nil {
		return err
	}
	g.recordNodeReadiness(list)
	now := map[string]kubeapi.Node{}
	for _, node := range list {
		now[node.Metadata.Name] = node
	}
	for _, n := range outside {
		failure := g.UpdateNode(n, now[n.Name])
		if failure == nil && !n.Object.IsReady() {
			failure = errors.New("its Node became NotReady")
		}
		if failure == nil || !mustBeReady(n) {
			continue
		}
		scaledIn, err := g.isRemovedByAutoscaler(ctx, n)
		switch {
		case err != nil:
			return err
		case scaledIn:
			n.MarkGone()
			delete(g.wasReady, n)
		case errors.Is(failure, session.ErrNodeGone):
			causes[n] = errNodeVanished
		default:
			// Strip the Permanent mark, so that every regression gets the full timeout to recover.
			causes[n] = errors.New(failure.Error())
		}
	}
	return nil
}

// isRemovedByAutoscaler reports whether an autoscaler has marked a pool machine for deletion. It also reads the events
// of the Cluster Autoscaler and Karpenter, which can taint and delete a Node between two checks.
func (g *Guard) isRemovedByAutoscaler(ctx context.Context, n *session.Node) (bool, error) {
	if n.IsInSpec() {
		return false, nil
	}
	if n.Object.IsMarkedForScaleIn() {
		return true, nil
	}
	events, err := kubeapi.List[kubeapi.Event](ctx, g.API, "/api/v1/events?fieldSelector=involvedObject.uid%3D"+n.Object.Metadata.UID)
	isMark := func(e kubeapi.Event) bool { return e.Reason == "ScaleDown" || e.Reason == "DisruptionTerminating" }
	return slices.ContainsFunc(events, isMark), err
}

// maxMachinesToPing is how many of the most recently changed machines each check calls directly. A Node stays Ready
// for 50 seconds after its machine has died, which is long enough to change another machine. Calling all machines
// would be slow in large clusters.
const maxMachinesToPing = 8

// pingTimeout limits the call that tests whether a changed machine still responds.
const pingTimeout = 20 * time.Second

func (g *Guard) pingRecentMachines(ctx context.Context, finished session.Nodes, causes map[*session.Node]error) {
	latest := finished[max(0, len(finished)-maxMachinesToPing):]
	failures := make([]error, len(latest))
	_ = session.InParallel(func(ctx context.Context, n *session.Node) error { // the errors are in failures
		ctx, cancel := context.WithTimeout(ctx, g.ScaleTimeout(pingTimeout))
		defer cancel()
		_, failures[slices.Index(latest, n)] = g.Call(ctx, n, 0, "true", nil)
		return nil
	})(ctx, latest)
	for i, n := range latest {
		if failures[i] != nil {
			causes[n] = fmt.Errorf("it stopped answering after its change: %s", session.WithoutAdvice(failures[i]))
		}
	}
}

// checkNewProblems adds a cause for each changed machine with a health problem that is not in its baseline. It reads
// the health report even before the first change, so that no machine is changed while the report is unavailable.
func (g *Guard) checkNewProblems(ctx context.Context, finished session.Nodes, causes map[*session.Node]error) error {
	problems, unknown := g.Problems(ctx)
	for _, n := range finished {
		if err := g.gate.UpdateFor(n).findNewProblem(problems[n.Name]); err != nil {
			causes[n] = err
		}
	}
	return unknown
}

// checkDaemonSets adds a cause for each changed machine on which a DaemonSet pod is no longer Ready. It lists a
// DaemonSet's pods only if some are unavailable. A missing pod is not a regression, because new labels or taints may
// have removed it.
func (g *Guard) checkDaemonSets(ctx context.Context, finished session.Nodes, causes map[*session.Node]error) error {
	if len(finished) == 0 {
		return nil
	}
	daemonSets, err := kubeapi.List[kubeapi.DaemonSet](ctx, g.API, kubeapi.DaemonSetsPath)
	if err != nil {
		return err
	}
	for _, set := range daemonSets {
		if set.Status.NumberAvailable >= set.Status.DesiredNumberScheduled {
			continue
		}
		pods, err := kubeapi.List[kubeapi.Pod](ctx, g.API, podsPath(set.Metadata.Namespace, set.Spec.Selector))
		if err != nil {
			return err
		}
		failing := map[string]bool{}
		for _, pod := range pods {
			if pod.Controller().Name == set.Metadata.Name && !pod.IsReady() && !pod.IsTerminating() {
				failing[pod.Spec.NodeName] = true
			}
		}
		for _, n := range finished {
			if failing[n.Name] && g.gate.UpdateFor(n).requiresDaemonSet(set) {
				causes[n] = fmt.Errorf("the pod of the DaemonSet %s is no longer Ready", daemonSetName(set))
			}
		}
	}
	return nil
}

// reportDegradedMachine returns the error for a degraded machine. If this run has changed the machine, the regression
// is also recorded in the cluster, so that later runs stop.
func (g *Guard) reportDegradedMachine(ctx context.Context, lost degradedMachine) error {
	err := lost.cause
	switch {
	case errors.Is(err, errNodeVanished):
		err = errors.Join(fmt.Errorf("%w\n  %s", err, vanishedNodeAdvice), g.workloads.recordVanishedNode(ctx, lost.node))
	case slices.Contains(g.changed, lost.node):
		err = g.gate.UpdateFor(lost.node).MarkBroken(ctx, err)
	default:
		err = fmt.Errorf("%w, although the run has not changed it\n  see %s", err, g.Hints.Command("status", "-check"))
	}
	return fmt.Errorf("%s: %w", lost.node.Name, err)
}
