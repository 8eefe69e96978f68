package apply

import (
	"context"
	"errors"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/probe"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// planCNIRepair plans a run that installs only the CNI plugin. It returns nil unless the spec changes the plugin while
// a control plane is NotReady for lack of a working plugin. In that state, any other job would be rolled back, because
// its machine is unhealthy.
func planCNIRepair(ctx context.Context, s *session.Session, asked *runRequest) (*session.Work, error) {
	if asked.NoSpec || !slices.ContainsFunc(s.Nodes().ControlPlanes(), lacksCNI) {
		return nil, nil
	}
	forControlPlanes := *asked
	forControlPlanes.Patch = false
	forControlPlanes.Names = nil
	for _, n := range s.Nodes().ControlPlanes() {
		forControlPlanes.Names = append(forControlPlanes.Names, n.Name)
	}
	if len(asked.Names) > 0 && len(pick.Without(forControlPlanes.Names, asked.Names)) > 0 {
		return nil, nil
	}
	found, err := (&clusterReader{s, &forControlPlanes}).read(ctx)
	if err != nil {
		return nil, err
	}
	d := newCNIRepairDraft(found)
	if len(d.addons)+len(d.plan.NotApplied) == 0 {
		return nil, nil
	}
	d.plan.NotApplied.Add(code.ChangePostponed, "", "the rest of the spec, because a control plane is NotReady without its CNI plugin: "+
		"run the same command again after this run")
	controlPlane := rolling.NewControlPlane(s)
	gate, err := rolling.NewGate(rolling.NewDrainer(controlPlane, rolling.DrainConsent{}))
	if err != nil {
		return nil, err
	}
	c := &addonExecutor{&planExecutor{Session: s, clusterState: found, controlPlane: controlPlane, gate: gate}}
	return &session.Work{Plan: d.plan, Phases: c.cniRepairPhases}, nil
}

func lacksCNI(n *session.Node) bool { return n.ReadyCondition().Fault() == health.FaultCNI }

func newCNIRepairDraft(found *clusterState) *planDraft {
	d := &planDraft{found, session.NewPlan(found.Spec.Cluster.Metadata.Name.V, found.version)}
	d.onlyCNI = true
	d.machines = d.comparedControlPlanes()
	founder := d.founder()
	d.plan.ClusterVersion = session.ExtractVersion(founder.Observed["image:kube-apiserver"]).String()
	d.plan.Refusals.AddMessages(founder.Name, founder.Refusals...)
	p := &clusterPlanner{d}
	p.checkImmutableCNISettings(founder)
	p.planAddons(pick.Where(d.listAddons(), isCNIAddon))
	d.requireNetworkTest(probe.Result{}) // the next run, which applies the rest of the spec, performs the test
	(&planChecker{d}).checkGenVersion()
	if d.needsBackup() {
		d.plan.Changes = slices.Insert(d.plan.Changes, 0, session.PlanLine{Text: "backup"})
	}
	return d
}

func (c *addonExecutor) cniRepairPhases() []session.Phase {
	unfinished := pick.Where(c.machines, isInFirstBoot)
	return []session.Phase{
		session.NewPhase("backup", c.needsBackup(), c.Backup),
		session.NewPhase("records", true, func(ctx context.Context) error {
			if err := c.saveSalt(ctx, c.API); err != nil {
				return err
			}
			return c.record.Save(ctx, c.API)
		}),
		session.NewPhase("pause the first boot", len(unfinished) > 0, func(ctx context.Context) error {
			return session.Sequentially(c.pauseFirstBoot)(ctx, unfinished)
		}),
		session.NewPhase("add-ons", len(c.addons) > 0, c.withFailureReport(c.installAddons)),
		session.NewPhase("objects that have left a chart", len(c.deletions) > 0, c.deleteApprovedData),
		session.NewPhase("control planes", len(c.addons) > 0, func(ctx context.Context) error {
			return session.Sequentially(c.awaitNodeReady)(ctx, c.machines)
		}),
	}
}

func (c *addonExecutor) awaitNodeReady(ctx context.Context, m *comparedMachine) error {
	return c.Await(ctx, c.Timeout, func() error {
		if err := c.RefreshNode(ctx, m.Node); err != nil || m.Object.IsReady() {
			return err
		}
		return errors.New("the node is still NotReady: see kubectl get pods -A")
	})
}

// addTemporaryAddonFiles adds the spec's charts, manifests and download sources to the job. The machine restores its
// previous files when the job ends.
func (j *applyJob) addTemporaryAddonFiles() {
	j.Add("restore_files", "true")
	j.addDownloadSources()
	for _, d := range j.DifferencesIn(change.StageMachine) {
		if strings.HasPrefix(d.Key, addonDir) && !d.NeededForDownload {
			j.addPlannedFile(d)
		}
	}
}
