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
)

// lookForCNIRepair returns a run that only installs the CNI plugin, if the spec changes it while a control plane is NotReady
// for lack of it. Otherwise it returns nil. Any other job would be rolled back, because its machine is not healthy.
func lookForCNIRepair(ctx context.Context, s *session.Session, asked *request) (*session.Work, error) {
	lacks, err := lacksCNI(ctx, s)
	if err != nil || !lacks {
		return nil, err
	}
	ofPlanes := *asked
	ofPlanes.Patch = false
	ofPlanes.Names = nil
	for _, n := range s.Nodes().ControlPlanes() {
		ofPlanes.Names = append(ofPlanes.Names, n.Name)
	}
	if len(asked.Names) > 0 && len(pick.Without(ofPlanes.Names, asked.Names)) > 0 {
		return nil, nil
	}
	found, err := (&reader{s, &ofPlanes}).read(ctx)
	if err != nil {
		return nil, err
	}
	d := newCNIDraft(found)
	if len(d.addons)+len(d.plan.NotApplied) == 0 {
		return nil, nil
	}
	d.plan.NotApplied.Add(code.ChangePostponed, "", "the rest of the spec, because a control plane is NotReady without its CNI plugin: "+
		"run the same command again after this run")
	plane := rolling.NewControlPlane(s)
	gate, err := rolling.NewGate(rolling.NewDrainer(plane, rolling.DrainConsent{}))
	if err != nil {
		return nil, err
	}
	c := &addonChanger{&changer{Session: s, clusterState: found, plane: plane, gate: gate}}
	return &session.Work{Plan: d.plan, Phases: c.cniRepairPhases}, nil
}

func lacksCNI(ctx context.Context, s *session.Session) (bool, error) {
	type condition struct{ Message string }
	isOfCNI := func(c condition) bool { return strings.Contains(c.Message, "NetworkReady=false") }
	for _, n := range s.Nodes().ControlPlanes() {
		if n.Object.Ready() || n.IsKubeletUnreachable() {
			continue
		}
		var node struct {
			Status struct{ Conditions []condition }
		}
		if err := s.API.Get(ctx, n.Path(), &node); err != nil {
			return false, err
		}
		if slices.ContainsFunc(node.Status.Conditions, isOfCNI) {
			return true, nil
		}
	}
	return false, nil
}

func newCNIDraft(found *clusterState) *draft {
	d := &draft{found, session.NewPlan(found.Spec.Cluster.Metadata.Name.V, found.version)}
	d.onlyCNI = true
	d.machines = d.comparedPlanes()
	founder := d.founder()
	d.plan.ClusterVersion = session.ExtractVersion(founder.Observed["image:kube-apiserver"]).String()
	d.plan.Refusals.AddMessages(founder.Name, founder.Refusals...)
	p := &clusterPlanner{d}
	p.checkCNI(founder)
	p.decideAddons(pick.Where(d.listAddons(), isOfCNI))
	d.requireNetworkTest(probe.Result{}) // for the run that has to follow
	(&checker{d}).checkGen()
	if d.takesBackup() {
		d.plan.Changes = slices.Insert(d.plan.Changes, 0, session.Line{Text: "backup"})
	}
	return d
}

func (c *addonChanger) cniRepairPhases() []session.Phase {
	unfinished := pick.Where(c.machines, isInFirstBoot)
	return []session.Phase{
		session.NewPhase("backup", c.takesBackup(), c.Backup),
		session.NewPhase("records", true, func(ctx context.Context) error {
			if err := c.saveSalt(ctx, c.API); err != nil {
				return err
			}
			return c.record.Save(ctx, c.API)
		}),
		session.NewPhase("pause the first boot", len(unfinished) > 0, func(ctx context.Context) error {
			return session.Sequentially(c.pauseFirstBoot)(ctx, unfinished)
		}),
		session.NewPhase("add-ons", len(c.addons) > 0, c.withReport(c.installAddons)),
		session.NewPhase("objects that have left a chart", len(c.deletions) > 0, c.deleteLeftovers),
		session.NewPhase("control planes", len(c.addons) > 0, func(ctx context.Context) error {
			return session.Sequentially(c.awaitReady)(ctx, c.machines)
		}),
	}
}

func (c *addonChanger) awaitReady(ctx context.Context, m *machine) error {
	return c.Await(ctx, c.Timeout, func() error {
		if err := c.RefreshNode(ctx, m.Node); err != nil || m.Object.Ready() {
			return err
		}
		return errors.New("the node is still NotReady: see kubectl get pods -A")
	})
}

// borrowAddonFiles gives the machine the spec's charts, manifests and sources only while the job runs.
func (j *job) borrowAddonFiles() {
	j.Add("restore_files", "true")
	j.takeSources()
	for _, d := range j.At(change.OnMachine) {
		if strings.HasPrefix(d.Key, addonFolder) && !d.NeededForDownload {
			j.writePlanned(d)
		}
	}
}
