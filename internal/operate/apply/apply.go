// Package apply takes a running cluster to its spec. It keeps no state on this computer: each run derives its work from
// the records of the machines and of the cluster.
//
// A reader turns the request into a survey. The planners and the checker write the plan from that alone, and an
// inquirer adds what only the cluster can say. Then the changers carry it out, with the jobs of a jobBuilder.
package apply

import (
	"context"

	"muster/internal/base/version"
	"muster/internal/generate"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// Config is one run.
type Config struct {
	Common session.Config
	Spec   *generate.Result
	// Release is that of this gen.
	Release version.Release
	// By names the person or the CI job for later runs, whose plans say whose change they take back.
	By string
	// Names are the nodes and pools to change. Without any, all are.
	Names []string
	// Pools has the pools of machines, by the names of their Nodes: as the rendezvous knows them, and in Assigned as
	// people have said.
	Pools, Assigned map[string]string
	change.UserChoices
	// Format has the mount points for which a blank disk may be formatted.
	Format          []string
	Reboot, NoDrain bool
	// Patch installs the system's updates.
	Patch          bool
	MaxUnavailable rolling.MaxUnavailable
	// Between is a command for this computer's shell. The run waits for its success before it disturbs a machine.
	Between string
	// Revoked are the nodes that the rendezvous refuses.
	Revoked []string
	// Unadmitted are the spec's control planes that a restored cluster refuses, and Admit ends that.
	Unadmitted []string
	Admit      func(ctx context.Context, name string) error
	// Evict has the pods without a controller that a drain may end, as NAMESPACE/NAME.
	Evict []string
	// Salt is a secret of the cluster. It keeps people who read the digest of a chart's values from guessing these.
	// The first run stores it in the cluster, and later runs use that one.
	Salt []byte
	// Backup fetches a backup. If it is nil, the run takes none.
	Backup func(context.Context) error
}

// Run looks at the cluster, shows the plan, and carries it out. It returns the plan if it came as far as showing one.
func Run(ctx context.Context, config Config) (*session.Plan, error) {
	asked, err := newRunRequest(config)
	if err != nil {
		return nil, err
	}
	operation := func(ctx context.Context, s *session.Session) (session.Work, error) {
		repair, err := planCNIRepair(ctx, s, asked)
		if err != nil {
			return session.Work{}, err
		}
		if repair != nil {
			return *repair, nil
		}
		found, err := planRun(ctx, s, asked)
		if err != nil {
			return session.Work{}, err
		}
		return session.Work{Plan: found.plan, Phases: found.phases, Check: found.runFinalChecks}, nil
	}
	return session.Run(ctx, config.Common, config.Spec.Cluster, asked.withSecretsRecord(operation))
}

// planRun reads the cluster and its machines, and makes the plan. It creates only pods.
func planRun(ctx context.Context, s *session.Session, asked *runRequest) (*phaseSchedule, error) {
	controlPlane := rolling.NewControlPlane(s)
	drainer := rolling.NewDrainer(controlPlane, rolling.DrainConsent{Evict: asked.Evict})
	found, err := (&clusterReader{s, asked}).read(ctx)
	if err != nil {
		return nil, err
	}
	gate, err := rolling.NewGate(drainer)
	if err != nil {
		return nil, err
	}
	for _, m := range comparedMachines(found.nodeStates) {
		gate.At(m).ExpectMounts(m.MountedPaths()...)
	}
	guard := rolling.NewGuard(drainer, gate)
	d := newPlanDraft(found)
	if err := (&preflight{s, d, controlPlane, drainer, guard}).check(ctx); err != nil {
		return nil, err
	}
	d.plan.InSync = len(d.plan.Changes)+len(d.plan.NotApplied)+len(d.plan.Refusals) == 0
	batcher := rolling.NewBatcher(guard, asked.MaxUnavailable, asked.Between, willBeDrained)
	batcher.Lasting = (*comparedMachine).irreversibleChanges
	shared := &planExecutor{Session: s, clusterState: d.clusterState, configMaps: &configMapStore{Session: s, clusterState: d.clusterState},
		controlPlane: controlPlane,
		gate:         gate}
	return &phaseSchedule{shared, d.plan, drainer, guard, batcher}, nil
}

type object = kubeapi.Object
