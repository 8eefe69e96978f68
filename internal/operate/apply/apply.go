// Package apply implements gen apply, which makes a running cluster match its spec. It keeps no state on the local
// computer: each run derives its work from the records on the machines and in the cluster.
//
// Start reading at Run. A clusterReader reads the cluster into a clusterState. From that state alone, clusterPlanner
// and machinePlanner write the plan, and planChecker validates it. preflight adds the checks that have to query the
// cluster. phaseSchedule.phases then orders the work, which the executors carry out with the jobs of a jobBuilder.
// Rotate is the entry point for a rotation of the secrets.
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

// Config has the inputs and options of one run.
type Config struct {
	Common session.Config
	Spec   *generate.Result
	// Release is the version of the running gen binary.
	Release version.Release
	// Names are the nodes and pools to change. If it is empty, the run changes all machines.
	Names []string
	// Pools and Assigned map Node names to pool names. Pools comes from the rendezvous, and Assigned from the command
	// line.
	Pools, Assigned map[string]string
	change.UserChoices
	// Format lists the mount points for which a blank disk may be formatted.
	Format          []string
	Reboot, NoDrain bool
	// RebootNow also reboots the machines for which no reboot is due. It needs Reboot.
	RebootNow bool
	// NoSpec leaves everything that the spec describes as it is. The run only patches and reboots.
	NoSpec bool
	// Patch enables the installation of OS updates.
	Patch          bool
	MaxUnavailable rolling.MaxUnavailable
	// Between is a command for the local shell. The run waits for the command to succeed before it disrupts a machine.
	Between string
	// Revoked lists the nodes that the rendezvous refuses.
	Revoked []string
	// OpenPools and RevokedPools list the pools that the rendezvous knows. RevokePool revokes one of them.
	OpenPools, RevokedPools []string
	RevokePool              func(ctx context.Context, name string) error
	// Unadmitted lists the spec's control planes that a restored cluster refuses to let join. Admit allows one of them
	// to join.
	Unadmitted []string
	Admit      func(ctx context.Context, name string) error
	// Evict lists the pods without a controller that a drain may evict, as NAMESPACE/NAME.
	Evict []string
	// AcceptDowntime lists the workloads and Services that may be down, as KIND/NAMESPACE/NAME.
	AcceptDowntime []string
	// Salt is a secret key for the digests in the cluster's record. It prevents readers of the record from guessing a
	// chart's values. The first run stores the salt in the cluster, and later runs use the stored salt.
	Salt []byte
	// Backup fetches a backup of the cluster. If it is nil, the run takes no backup.
	Backup func(context.Context) error
}

// Run reads the cluster, shows the plan, and executes it. Run returns the plan if the plan was shown, even after an
// error.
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
		found, err := buildRunPlan(ctx, s, asked)
		if err != nil {
			return session.Work{}, err
		}
		return session.Work{Plan: found.plan, Phases: found.phases, Check: found.runFinalChecks}, nil
	}
	return session.Run(ctx, config.Common, config.Spec.Cluster, asked.withSecretsRecord(operation))
}

// buildRunPlan reads the cluster and its machines, and builds the plan. It changes nothing in the cluster, apart from
// creating helper pods.
func buildRunPlan(ctx context.Context, s *session.Session, asked *runRequest) (*phaseSchedule, error) {
	controlPlane := rolling.NewControlPlane(s)
	drainer := rolling.NewDrainer(controlPlane, rolling.DrainConsent{Evict: asked.Evict, Downtime: asked.AcceptDowntime})
	found, err := (&clusterReader{s, asked}).read(ctx)
	if err != nil {
		return nil, err
	}
	gate, err := rolling.NewGate(drainer)
	if err != nil {
		return nil, err
	}
	for _, m := range comparedMachines(found.nodeStates) {
		gate.UpdateFor(m).ExpectMounts(m.MountedPaths()...)
	}
	guard := rolling.NewGuard(drainer, gate)
	found.isOtherRunActive = s.IsOtherRunActive()
	d := newPlanDraft(found)
	batcher := rolling.NewBatcher(guard, asked.MaxUnavailable, asked.Between, willBeDrained)
	batcher.IrreversibleChanges = (*comparedMachine).irreversibleChanges
	if err := (&preflight{s, d, controlPlane, drainer, guard, batcher}).check(ctx); err != nil {
		return nil, err
	}
	d.plan.InSync = len(d.plan.Changes)+len(d.plan.NotApplied)+len(d.plan.Refusals) == 0
	shared := &planExecutor{Session: s, clusterState: d.clusterState, configMaps: &configMapStore{Session: s, clusterState: d.clusterState},
		controlPlane: controlPlane,
		gate:         gate}
	return &phaseSchedule{shared, d.plan, drainer, guard, batcher}, nil
}

type object = kubeapi.Object
