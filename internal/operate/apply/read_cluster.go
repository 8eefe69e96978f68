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

// reader compares the machines with their plans.
type reader struct {
	*session.Session
	*request
}

func (r *reader) read(ctx context.Context) (*clusterState, error) {
	var all []*nodeState
	for _, n := range r.Nodes() {
		all = append(all, &nodeState{Node: n})
	}
	planes := all[:len(r.Nodes().ControlPlanes())]
	if err := r.VerifyCluster(func() error { return r.readPlanes(ctx, planes) }); err != nil {
		return nil, err
	}
	if err := session.InParallelWithProgress(r.Poller, r.readMachine)(ctx, all[len(planes):]); err != nil {
		return nil, err
	}
	found, err := readCluster(ctx, r.API) // only now, because a job of an earlier run may have changed it
	if err != nil {
		return nil, err
	}
	if err := r.readUpdates(ctx, all, &jobBuilder{r.request, found}); err != nil {
		return nil, err
	}
	if err := r.readPods(ctx, machinesOf(all)); err != nil {
		return nil, err
	}
	s := newSurvey(r.request, found, session.StillInCluster(all))
	return s, (&addonInspector{r.Session, s}).inspectAll(ctx)
}

func (r *reader) readPods(ctx context.Context, machines []*machine) (err error) {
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

// readPlanes fails unless the cluster has the named nodes, and a control plane that was made from the spec's secrets.
func (r *reader) readPlanes(ctx context.Context, planes []*nodeState) error {
	for _, name := range slices.AppendSeq(slices.Clone(r.Names), maps.Keys(r.Assigned)) {
		if r.wantedFor(name, true) == nil && !r.Nodes().Has(name) {
			return fmt.Errorf("%s is neither a node of the cluster nor a pool of the spec", name)
		}
	}
	if err := session.InParallel(r.readMachine)(ctx, planes); err != nil {
		return err
	}
	if len(machinesOf(planes)) == 0 {
		return fmt.Errorf("no control plane can be read: %s: %w", planes[0].Name, planes[0].trouble)
	}
	return nil
}

var (
	errForeign   = errors.New("it was not created with these secrets, so they were rotated, or it belongs to another cluster")
	errNotInSpec = errors.New("it is not in the spec")
)

// readMachine fails only if the run must not even show a plan.
func (r *reader) readMachine(ctx context.Context, m *nodeState) error {
	isKnown := r.wantedFor(m.Name, false) != nil || r.Pools[m.Name] != ""
	if !m.IsControlPlane && isKnown && !r.names(m) {
		return nil
	}
	m.trouble = r.compare(ctx, m)
	if m.IsControlPlane && errors.Is(m.trouble, errForeign) {
		return m.trouble
	}
	return nil
}

func (r *reader) compare(ctx context.Context, m *nodeState) error {
	candidates := pick.Where(r.wanted, func(w *change.DesiredState) bool { return w.Plan.Config.Pool && !m.IsControlPlane })
	w := r.wantedFor(m.Name, false)
	if w != nil {
		candidates = []*change.DesiredState{w}
	}
	if len(candidates) == 0 {
		return fmt.Errorf("%w: add it, or remove it from the cluster with %s", errNotInSpec, r.Hints.Command("remove", m.Name))
	}
	if err := r.checkReady(m); err != nil {
		return err
	}
	seen, err := r.readSettled(ctx, m, candidates)
	if err != nil {
		return err
	}
	var unfinished *firstBoot
	if !seen.IsSetUp() {
		if unfinished, err = r.readFirstBoot(ctx, m.Node); err != nil {
			return err
		}
	}
	if w == nil {
		w = r.wantedFor(cmp.Or(r.Pools[m.Name], m.PoolLabel(), change.ParseRecord(seen[change.RecordFile])["pool"]), true)
	}
	assigned := r.wantedFor(r.Assigned[m.Name], true)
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
	m.machine = &machine{Node: m.Node, Machine: compared, firstBoot: unfinished}
	if !r.names(m) {
		return nil
	}
	return r.examineDisks(ctx, m.machine)
}

// checkReady lets people name a machine that is not Ready while its kubelet runs, because a job can still mend that one.
// Unnamed it would end every run whose spec does not mend it.
func (r *reader) checkReady(m *nodeState) error {
	kubeletRuns := !m.IsKubeletUnreachable()
	switch {
	case m.Object.Ready(), kubeletRuns && slices.Contains(r.Names, m.Name):
		return nil
	case kubeletRuns:
		return fmt.Errorf("it is not Ready: see kubectl describe node %s; if this spec fixes it, run %s", m.Name, r.Hints.Command("apply",
			m.Name))
	}
	return fmt.Errorf("it is not Ready, and its kubelet is silent: power it on, remove it with %s, or see "+
		`docs/apply.md, "A machine that is not Ready"`, r.Hints.Command("remove", "-off", m.Name))
}

// lookCall returns the call that reads a machine with one of these plans.
func lookCall(candidates []*change.DesiredState) string {
	variables := map[string][]string{}
	for _, w := range candidates {
		for name, items := range w.Questions() {
			variables[name] = append(variables[name], pick.Without(items, variables[name])...)
		}
	}
	return session.FormatBashArrays(variables) + "look"
}

// readSettled reads a machine of this cluster on which no job runs. It waits for the job of a run that was stopped, but
// never confirms it, because nobody has said yes to this run yet.
func (r *reader) readSettled(ctx context.Context, m *nodeState, candidates []*change.DesiredState) (change.Observed, error) {
	answers, err := r.Call(ctx, m.Node, min(r.ScaleTimeout(120*r.Pause), r.Timeout), lookCall(candidates), nil)
	switch seen := change.Observed(answers); {
	case err != nil:
		return nil, err
	case seen[plan.ConfFile] == "":
		return nil, errors.New("it has no " + plan.ConfFile + ", so Muster has not set it up")
	case !r.owns(candidates[0], seen):
		return nil, errForeign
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
	return r.readSettled(ctx, m, candidates)
}
