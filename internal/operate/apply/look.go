package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
	"muster/internal/plan"
	"muster/internal/rendezvous"
)

// machine is a Node of the cluster.
type machine struct {
	name    string
	node    kubeapi.Node
	kubelet kube.Version
	isPlane bool
	// pod is the path of its pod in the API, or empty.
	pod  string
	gone bool
	// entered is true once it has had a pod of this run, so that it may have a job.
	entered bool
	// Machine is nil if it was not compared. If the run was to change it, trouble says why.
	*change.Machine
	trouble error
	before  baseline
	// inherited is true if an earlier run has taken the baseline.
	inherited bool
	// leftCordoned is true if that run has not uncordoned it.
	leftCordoned bool
	rebooted     bool
	// firstPeer is the index in the run's peers at which its check of the pod network begins.
	firstPeer int
	// hushed is true while its steps are not shown.
	hushed  bool
	updates updates
	work
}

func (m *machine) path() string { return "/api/v1/nodes/" + m.name }

func (r *run) readSpec() error {
	for _, planned := range r.Spec.Machines {
		w, err := change.Want(planned, r.Spec.Input)
		if err != nil {
			return err
		}
		r.wanted = append(r.wanted, w)
		r.version = planned.Version
	}
	r.plan = Plan{Cluster: r.Spec.Cluster.Metadata.Name.V, Wants: r.version.String(),
		Changes: Lines{}, NotApplied: Lines{}, Refusals: Lines{}, Warnings: Lines{}}
	if !r.version.Applies() {
		return fmt.Errorf("gen apply needs Kubernetes 1.31 or later, and the spec says %s: see docs/upgrade.md, \"By hand\"", r.version)
	}
	return nil
}

// wantedFor returns the plan of a node or of a pool, or nil.
func (r *run) wantedFor(name string, pool bool) *change.Wanted {
	for _, w := range r.wanted {
		if w.Plan.Config.Name == name && w.Plan.Config.Pool == pool {
			return w
		}
	}
	return nil
}

func (r *run) planes() []*machine { return where(r.all, func(m *machine) bool { return m.isPlane }) }

func isCompared(m *machine) bool { return m.Machine != nil }

// look reads the cluster and its machines, and makes the plan. It creates only pods.
func (r *run) look(ctx context.Context) error {
	if err := r.readNodes(ctx); err != nil {
		return err
	}
	if err := r.readCluster(ctx); err != nil {
		return err
	}
	if err := atOnce(r.readMachine)(ctx, r.planes()); err != nil {
		return err
	}
	r.verified = slices.ContainsFunc(r.planes(), isCompared)
	if !r.verified {
		return fmt.Errorf("no control plane can be read: %s: %w", r.all[0].name, r.all[0].trouble)
	}
	if err := r.counted(r.readMachine)(ctx, r.all[len(r.planes()):]); err != nil {
		return err
	}
	if err := r.readCluster(ctx); err != nil { // a job of an earlier run may have changed it meanwhile
		return err
	}
	if err := r.readUpdates(ctx); err != nil {
		return err
	}
	r.all = where(r.all, isPresent)
	r.makePlan()
	err := r.check(ctx)
	r.plan.Agrees = len(r.plan.Changes)+len(r.plan.NotApplied)+len(r.plan.Refusals) == 0
	return err
}

func (r *run) makePlan() {
	r.choose()
	unfinished := where(r.machines, (*machine).isUnfinished)
	r.machines = append(unfinished, slices.DeleteFunc(r.machines, (*machine).isUnfinished)...)
	r.compareCluster()
	for _, m := range r.machines {
		r.decide(m)
	}
	for _, name := range r.toAdmit() {
		r.plan.Changes.add(name, "admit it, because the cluster was restored without it")
	}
}

func (r *run) readNodes(ctx context.Context) error {
	nodes, err := kubeapi.List[kubeapi.Node](ctx, r.api, "/api/v1/nodes")
	if err != nil {
		return err
	}
	var workers []*machine
	known := false
	for _, node := range nodes {
		m := &machine{name: node.Metadata.Name, node: node, kubelet: versionIn(node.Status.NodeInfo.KubeletVersion)}
		if err := m.readBaseline(); err != nil {
			return err
		}
		w := r.wantedFor(m.name, false)
		planned := w != nil && w.Plan.Target.IsControlPlane()
		_, labelled := node.Metadata.Labels[change.ControlPlaneLabel]
		m.isPlane = planned || labelled
		known = known || planned
		if m.isPlane {
			r.all = append(r.all, m)
		} else {
			workers = append(workers, m)
		}
	}
	r.all = append(r.all, workers...)
	if !known {
		return errors.New("this is another cluster: it has none of the spec's control planes")
	}
	for _, name := range slices.AppendSeq(slices.Clone(r.Names), maps.Keys(r.Assigned)) {
		if r.wantedFor(name, true) == nil && !r.hasNode(name) {
			return fmt.Errorf("%s is no node of the cluster, and no pool of the spec", name)
		}
	}
	return nil
}

func (r *run) hasNode(name string) bool {
	return slices.ContainsFunc(r.all, func(m *machine) bool { return m.name == name })
}

// versionIn reads the version at the end of an image's name or of a program's answer. It is zero if there is none.
func versionIn(text string) kube.Version {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "@")
	text, _, _ = strings.Cut(text[strings.LastIndexAny(text, ": ")+1:], "+")
	version, _ := kube.Parse(text)
	return version
}

var (
	errForeign   = errors.New("it was not made from these secrets, so it belongs to another cluster")
	errNotInSpec = errors.New("it is not in the spec: add it, or take it out of the cluster with gen remove")
)

// readMachine fails only if the run must not even show a plan.
func (r *run) readMachine(ctx context.Context, m *machine) error {
	isKnown := r.wantedFor(m.name, false) != nil || r.Pools[m.name] != ""
	if !m.isPlane && isKnown && !r.names(m) {
		return nil
	}
	m.trouble = r.compare(ctx, m)
	if m.isPlane && errors.Is(m.trouble, errForeign) {
		return m.trouble
	}
	return nil
}

func (r *run) compare(ctx context.Context, m *machine) error {
	candidates := where(r.wanted, func(w *change.Wanted) bool { return w.Plan.Config.Pool && !m.isPlane })
	w := r.wantedFor(m.name, false)
	if w != nil {
		candidates = []*change.Wanted{w}
	}
	if len(candidates) == 0 {
		return errNotInSpec
	}
	if err := r.checkReady(m); err != nil {
		return err
	}
	seen, err := r.readSettled(ctx, m, candidates)
	if err != nil {
		return err
	}
	if w == nil {
		w = r.wantedFor(cmp.Or(r.Pools[m.name], m.poolLabel(), change.ParseRecord(seen[change.RecordFile])["pool"]), true)
	}
	assigned := r.wantedFor(r.Assigned[m.name], true)
	if w == nil {
		w = assigned
	} else if assigned != nil && assigned != w {
		return fmt.Errorf("it was made as %s, and no machine changes its pool: leave out %s=%s", w.Plan.Folder(), m.name,
			r.Assigned[m.name])
	}
	if w == nil {
		return fmt.Errorf("it is no node of the spec, and in none of its pools as far as is known: add the argument %s=POOL", m.name)
	}
	if err := seen.AddNode(m.node); err != nil {
		return err
	}
	m.Machine, err = change.Compare(w, seen, m.node.Status.NodeInfo.Architecture, r.Choices)
	return err
}

func (m *machine) kubeletIsSilent() bool {
	return !m.node.Ready() && !slices.Contains(m.node.Status.Conditions, struct{ Type, Status string }{"Ready", "False"})
}

func (m *machine) poolLabel() string { return m.node.Metadata.Labels[rendezvous.PoolLabel] }

// checkReady lets people name a machine that is not Ready while its kubelet runs, because a job can still mend that one.
// Unnamed it would end every run whose spec does not mend it.
func (r *run) checkReady(m *machine) error {
	kubeletRuns := !m.kubeletIsSilent()
	switch {
	case m.node.Ready(), kubeletRuns && slices.Contains(r.Names, m.name):
		return nil
	case kubeletRuns:
		return fmt.Errorf("it is not Ready: see kubectl describe node %s; if this spec mends it, run gen apply %[1]s", m.name)
	}
	return errors.New("it is not Ready, and its kubelet is silent: switch it on, take it out with gen remove -off, or see " +
		`docs/apply.md, "A machine that is not Ready"`)
}

// lookCall returns the call that reads a machine with one of these plans.
func lookCall(candidates []*change.Wanted) string {
	variables := map[string][]string{}
	for _, w := range candidates {
		for name, items := range w.Questions() {
			variables[name] = append(variables[name], change.Without(items, variables[name])...)
		}
	}
	return assignments(variables) + "look"
}

// readSettled reads a machine of this cluster on which no job runs. It waits for the job of a run that was stopped, but
// never confirms it, because nobody has said yes to this run yet.
func (r *run) readSettled(ctx context.Context, m *machine, candidates []*change.Wanted) (change.Observed, error) {
	seen, err := r.call(ctx, m, min(r.stretched(120*r.Pause), r.Timeout), lookCall(candidates), nil)
	switch {
	case err != nil:
		return nil, err
	case seen[plan.ConfFile] == "":
		return nil, errors.New("it has no " + plan.ConfFile + ", so Muster has not set it up")
	case !candidates[0].Owns(seen):
		return nil, errForeign
	case !seen.IsSetUp():
		return nil, errors.New("its first boot has not ended: see gen status")
	case seen["unsettled"] == "":
		return seen, nil
	case r.DryRun:
		return nil, errors.New("a job of another gen apply runs on it")
	}
	r.say("  %s: waiting for the job of an earlier run, which this run does not confirm", m.name)
	var failure *jobFailure
	if err := r.follow(ctx, m, orphaned); errors.As(err, &failure) {
		r.say("  %s: %s", m.name, failure.verdict())
	} else if err != nil {
		return nil, err
	}
	if err := r.refresh(ctx, m); err != nil {
		return nil, err
	}
	m.kubelet = versionIn(m.node.Status.NodeInfo.KubeletVersion)
	return r.readSettled(ctx, m, candidates)
}

// names reports whether the command line means a machine. One whose pool is unknown may be in any pool that it names.
func (r *run) names(m *machine) bool {
	if len(r.Names) == 0 || slices.Contains(r.Names, m.name) {
		return true
	}
	pool := r.Pools[m.name]
	if isCompared(m) {
		pool = m.Desired["pool"]
	}
	return r.wantedFor(m.name, false) == nil && slices.ContainsFunc(r.Names, func(name string) bool {
		return r.wantedFor(name, true) != nil && cmp.Or(pool, name) == name
	})
}

// choose finds the machines that the run may change, and names all others.
func (r *run) choose() {
	for _, m := range r.all {
		switch {
		case m.trouble != nil && m.isPlane:
			r.plan.Refusals.addf(m.name, "all control planes have to take part: %v", m.trouble)
		case !r.names(m):
		case m.trouble != nil && m.isUnfinished():
			r.plan.Refusals.addf(m.name, "an earlier run has stopped at this machine: %v; to go on without it, name the others", m.trouble)
		case errors.Is(m.trouble, errNotInSpec):
			r.plan.NotApplied.addf(m.name, "this machine is skipped, because %v", m.trouble)
		case m.trouble != nil:
			r.plan.NotApplied.addf(m.name, "the whole spec, because %v", m.trouble)
		case m.Plan.Target.Packages.Preinstalled.V && (m.lacks("kubelet", r.version) || m.lacks("kubeadm", r.version)):
			advice := "replace the machine, or install kubeadm and the kubelet by hand"
			if m.isPlane { // kubeadm join would start a kubelet that is newer than its API server
				advice = `upgrade it as docs/upgrade.md says under "By hand", because a new control plane keeps the cluster's version`
			}
			r.plan.NotApplied.addf(m.name, "the whole spec, because with packages.preinstalled %s comes with an image: %s", r.version,
				advice)
		default:
			r.plan.NotApplied.add(m.name, m.NotApplied...)
			r.plan.Refusals.add(m.name, m.Refusals...)
			r.plan.Warnings.add(m.name, m.Warnings...)
			if !m.Unfit {
				r.machines = append(r.machines, m)
			}
		}
	}
	for _, w := range r.wanted {
		switch c := w.Plan.Config; {
		case c.Pool || r.hasNode(c.Name):
		case slices.Contains(r.Revoked, c.Name):
			r.plan.Warnings.addf(c.Name, "it is not in the cluster, and is revoked: take it out of the spec, or run gen reopen %s", c.Name)
		default:
			r.plan.Warnings.add(c.Name, "it is not in the cluster: a blank machine joins when it boots with its boot config")
		}
	}
}

// lacks reports whether the binary of kubeadm or of the kubelet on the machine's disk has another version.
func (m *machine) lacks(program string, version kube.Version) bool {
	return versionIn(m.Observed[program]) != version
}
