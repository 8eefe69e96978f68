package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/plan"
)

// clusterReader reads the cluster, and compares each machine with its desired state.
type clusterReader struct {
	*session.Session
	*runRequest
}

func (r *clusterReader) read(ctx context.Context) (*clusterState, error) {
	var all []*nodeState
	for _, n := range r.Nodes() {
		all = append(all, &nodeState{Node: n})
	}
	controlPlanes := all[:len(r.Nodes().ControlPlanes())]
	if err := r.VerifyCluster(func() error { return r.readControlPlanes(ctx, controlPlanes) }); err != nil {
		return nil, err
	}
	if err := session.InParallelWithProgress(r.Poller, r.readMachine)(ctx, all[len(controlPlanes):]); err != nil {
		return nil, err
	}
	// Read the cluster-wide state after the machines, because a job of an earlier run may have changed that state
	// while gen waited for the job.
	found, err := readClusterWideState(ctx, r.API)
	if err != nil {
		return nil, err
	}
	if err := r.readOSUpdates(ctx, all, &jobBuilder{r.runRequest, found}); err != nil {
		return nil, err
	}
	if err := r.readEvictablePods(ctx, comparedMachines(all)); err != nil {
		return nil, err
	}
	s := newClusterState(r.runRequest, found, session.StillInCluster(all))
	if r.NoSpec {
		return s, nil
	}
	return s, (&addonInspector{r.Session, s}).inspectAll(ctx)
}

func (r *clusterReader) readEvictablePods(ctx context.Context, machines []*comparedMachine) (err error) {
	nodes := r.Nodes()
	for _, m := range machines {
		if rolling.HasOtherSchedulableNode(nodes, m.Node) {
			continue
		}
		if m.pods, err = rolling.ListPodsToEvict(ctx, r.Session, m.Node); err != nil {
			return err
		}
	}
	return nil
}

// readControlPlanes reads all control planes. It returns an error if the command line has an unknown node or pool, if
// a control plane was created with other secrets, or if no control plane can be read.
func (r *clusterReader) readControlPlanes(ctx context.Context, controlPlanes []*nodeState) error {
	for _, name := range slices.AppendSeq(slices.Clone(r.Names), maps.Keys(r.Assigned)) {
		if r.desiredStateFor(name, true) == nil && !r.Nodes().Has(name) {
			return fmt.Errorf("%s is neither a node of the cluster nor a pool of the spec", name)
		}
	}
	if err := session.InParallel(r.readMachine)(ctx, controlPlanes); err != nil {
		return err
	}
	if len(comparedMachines(controlPlanes)) == 0 {
		return fmt.Errorf("no control plane can be read: %s: %w", controlPlanes[0].Name, controlPlanes[0].err)
	}
	return nil
}

var (
	errOtherSecrets = errors.New("it was not created with these secrets, so they were rotated, or it belongs to another cluster")
	errNotInSpec    = errors.New("it is not in the spec")
)

// readMachine compares one machine with the spec, and stores any failure in m.err. It returns an error only if the run
// must stop without showing a plan.
func (r *clusterReader) readMachine(ctx context.Context, m *nodeState) error {
	isKnown := r.desiredStateFor(m.Name, false) != nil || r.Pools[m.Name] != ""
	if !m.IsControlPlane && isKnown && !r.isSelected(m) {
		return nil
	}
	m.err = r.compareMachine(ctx, m)
	if m.IsControlPlane && errors.Is(m.err, errOtherSecrets) {
		return m.err
	}
	return nil
}

func (r *clusterReader) compareMachine(ctx context.Context, m *nodeState) error {
	if m.IsUnderMaintenance() && !slices.Contains(r.Names, m.Name) {
		return fmt.Errorf("%w: %s brings it back", errUnderMaintenance, r.Hints.Command("uncordon", m.Name))
	}
	candidates := pick.Where(r.desired, func(w *change.DesiredState) bool { return w.Plan.Config.Pool && !m.IsControlPlane })
	w := r.desiredStateFor(m.Name, false)
	if w != nil {
		candidates = []*change.DesiredState{w}
	}
	if len(candidates) == 0 {
		return fmt.Errorf("%w: add it, or remove it from the cluster with %s", errNotInSpec, r.Hints.Command("remove", m.Name))
	}
	if err := r.checkReady(m); err != nil {
		return err
	}
	seen, err := r.inspectWhenIdle(ctx, m, candidates)
	if err != nil {
		return err
	}
	var unfinished *unfinishedFirstBoot
	if !seen.IsSetUp() {
		if r.NoSpec { // only the spec's add-ons can finish the first boot
			return firstBootError(r.Hints)
		}
		if unfinished, err = r.readFirstBoot(ctx, m.Node); err != nil {
			return err
		}
	}
	if w == nil {
		w = r.desiredStateFor(cmp.Or(r.Pools[m.Name], m.PoolLabel(), change.ParseRecord(seen[change.RecordFile])["pool"]), true)
	}
	assigned := r.desiredStateFor(r.Assigned[m.Name], true)
	if w == nil {
		w = assigned
	} else if assigned != nil && assigned != w {
		return fmt.Errorf("it was created as %s, and cannot move to another pool: remove the argument %s=%s", w.Plan.Folder(), m.Name,
			r.Assigned[m.Name])
	}
	if w == nil {
		return fmt.Errorf("it is not a node of the spec, and its pool is unknown: add the argument %s=POOL", m.Name)
	}
	if err := seen.AddNode(m.Object); err != nil {
		return err
	}
	compared, err := change.Compare(w, seen, m.Object.Status.NodeInfo.Architecture, r.choicesFor(m.Name))
	if err != nil {
		return err
	}
	m.machine = &comparedMachine{Node: m.Node, MachineDiff: compared, firstBoot: unfinished}
	if r.NoSpec {
		compared.IgnoreSpec()
	}
	if r.NoSpec || !r.isSelected(m) {
		return nil
	}
	return r.examineDisks(ctx, m.machine)
}

// checkReady returns an error for a Node that is not Ready, unless it can run gen's pod and the user has named the
// Node. A job can still fix such a machine. If it were included by default, every run with a spec that does not fix the
// machine would fail.
func (r *clusterReader) checkReady(m *nodeState) error {
	kubeletRuns := !m.IsKubeletUnreachable()
	switch {
	case m.IsRuntimeDown():
		return r.NotReadyError(m.Node)
	case m.Object.IsReady(), kubeletRuns && slices.Contains(r.Names, m.Name):
		return nil
	case kubeletRuns:
		return fmt.Errorf("%w; if this spec fixes it, run %s", r.NotReadyError(m.Node), r.Hints.Command("apply", m.Name))
	}
	return fmt.Errorf("it is not Ready, and its kubelet is silent: power it on, remove it with %s, or see "+
		`docs/operate/apply.md, "A machine that is not Ready"`, r.Hints.Command("remove", "-off", m.Name))
}

// inspectionScript returns the shell code that reads the state of a machine. It covers the files and units of all
// candidates, because the machine's pool may not be known yet.
func inspectionScript(candidates []*change.DesiredState) string {
	variables := map[string][]string{}
	for _, w := range candidates {
		for name, items := range w.InspectionVariables() {
			variables[name] = append(variables[name], pick.Without(items, variables[name])...)
		}
	}
	return session.FormatBashArrays(variables) + "look"
}

// inspectWhenIdle reads the state of a machine once no job is running on it, and verifies that the machine belongs to
// this cluster. It waits for the job of an interrupted run, but never confirms that job, because the user has not
// approved this run yet.
func (r *clusterReader) inspectWhenIdle(ctx context.Context, m *nodeState, candidates []*change.DesiredState) (change.ObservedState,
	error) {
	answers, err := r.Call(ctx, m.Node, min(r.ScaleTimeout(120*r.PollInterval), r.Timeout), inspectionScript(candidates), nil)
	switch seen := change.ObservedState(answers); {
	case err != nil:
		return nil, err
	case seen[plan.ConfFile] == "":
		return nil, errors.New("it has no " + plan.ConfFile + ", so Muster has not set it up")
	case !r.belongsToCluster(candidates[0], seen):
		return nil, errOtherSecrets
	case seen["unsettled"] == "":
		return seen, nil
	case r.DryRun:
		return nil, errors.New("another gen apply is running a job on it")
	}
	r.Progressf("  %s: waiting for the job of an earlier run, which this run does not confirm", m.Name)
	var failure *session.JobFailure
	if err := r.AwaitOrphanedJob(ctx, m.Node); errors.As(err, &failure) {
		r.Progressf("  %s: %s", m.Name, failure.Summary())
	} else if err != nil {
		return nil, err
	}
	if err := r.RefreshNode(ctx, m.Node); err != nil {
		return nil, err
	}
	m.Kubelet = session.ExtractVersion(m.Object.Status.NodeInfo.KubeletVersion)
	return r.inspectWhenIdle(ctx, m, candidates)
}
