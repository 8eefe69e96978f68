// Package remove implements gen remove, which removes a node from the cluster. It formats no disk, and changes no other
// machine. Start reading at Run. The safety checks begin in removalPlanner.buildPlan.
package remove

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/plan"
)

// Config configures one run of gen remove.
type Config struct {
	Common session.Config
	Spec   *generate.Result
	// Evict lists the pods without a controller that the drain may evict, as NAMESPACE/NAME.
	Evict []string
	// AcceptDowntime lists the workloads and Services that may be down, as KIND/NAMESPACE/NAME.
	AcceptDowntime []string
	// Backup fetches a backup before a control plane is removed. If Backup is nil, no backup is taken.
	Backup func(context.Context) error
}

func (c Config) version() kube.Version { return c.Spec.Machines[0].Version }

func (c Config) isInSpec(name string, pool bool) bool {
	return slices.ContainsFunc(c.Spec.Machines, func(p plan.Machine) bool { return p.Config.Name == name && p.Config.Pool == pool })
}

// Request names the node to remove. It also holds the user's flags, and the node's record from the rendezvous.
type Request struct {
	Node string
	// Off declares that the machine is powered off. LoseVolumes accepts the loss of local volumes. Force also accepts
	// the loss of pods.
	Off, LoseVolumes, Force bool
	// Wipe makes the machine delete the cluster's keys and state, once it is out of the cluster.
	Wipe bool
	// HasRecord is true if the rendezvous has a record of the name. IsControlPlane, Revoked and Pool come from that
	// record.
	HasRecord, IsControlPlane, Revoked bool
	Pool                               string
	// PoolUnknown is true for a worker whose name was freed, if the record does not show whether the worker belonged
	// to a pool.
	PoolUnknown bool
	Rendezvous
}

// Rendezvous performs the rendezvous calls for the removal of one node.
type Rendezvous interface {
	// CheckStore returns an error if the store would lose its quorum without the node.
	CheckStore(context.Context) error
	// Reopen deletes the Node, removes it from etcd and the store, and allows a new machine to join with the same
	// name.
	Reopen(context.Context) error
	// Revoke revokes the name, and removes the node from the store's members. If the Node is already deleted, Revoke
	// also removes the etcd member.
	Revoke(context.Context) error
}

// ErrBusy marks a transient Rendezvous error, for example during a leader election.
var ErrBusy = errors.New("no control plane can do it now")

// NameState is the state of a node's name after the removal.
type NameState string

const (
	// NameReopened means that the node is in the spec, and a blank machine can replace it.
	NameReopened NameState = "reopened"
	// NameFreed means that the node belonged to a pool, and another machine can take its slot and its name.
	NameFreed NameState = "freed"
	// NameRevoked means that no machine can join with the name.
	NameRevoked NameState = "revoked"
)

// Outcome holds the results of a removal that are reported to the user.
type Outcome struct {
	NameState NameState
	// LostClaims lists the PersistentVolumeClaims that have lost their local volumes but are still Bound, as
	// NAMESPACE/NAME.
	LostClaims []string
	// IsWiped is true if the machine has reported a complete wipe.
	IsWiped bool
}

type object = kubeapi.Object

// removalRun is the state of one call of Run.
type removalRun struct {
	*session.Session
	Config
	Request
	controlPlane *rolling.ControlPlane
	drainer      *rolling.Drainer
	guard        *rolling.Guard
	// leaving is the node to remove. Its Object is empty if the cluster has no Node with that name.
	leaving   *session.Node
	nameState NameState
	// nodeConf is the node.conf of the running machine. It is empty if the machine is off, has no Node, or was not
	// read because of a refusal.
	nodeConf string
	// staying lists the other control planes that are healthy.
	staying    []*session.Node
	lostClaims []string
	// hasAttachedVolumes is true if the leaving Node has volumes to detach.
	hasAttachedVolumes bool
}

// Run plans and performs the removal of a node. It returns the plan if the plan was shown, even if a later step fails.
func Run(ctx context.Context, config Config, request Request) (shown *session.Plan, outcome Outcome, err error) {
	if version := config.version(); !version.SupportsGenApply() {
		return nil, outcome, fmt.Errorf("gen remove needs Kubernetes 1.31 or later, and the spec has %s: see docs/reference/by-hand.md",
			version)
	}
	look := func(ctx context.Context, s *session.Session) (session.Work, error) {
		leaving, err := findLeavingNode(s.Nodes(), config, request)
		if err != nil {
			return session.Work{}, err
		}
		controlPlane := rolling.NewControlPlane(s)
		consent := rolling.DrainConsent{Evict: config.Evict, Downtime: config.AcceptDowntime, Force: request.Force}
		drainer := rolling.NewDrainer(controlPlane, consent)
		r := &removalRun{Session: s, Config: config, Request: request, controlPlane: controlPlane, drainer: drainer, leaving: leaving}
		r.guard = rolling.NewGuard(drainer, nil)
		r.guard.BeginBatch(leaving)
		p := &removalPlanner{r, session.NewPlan(config.Spec.Cluster.Metadata.Name.V, config.version())}
		err = p.buildPlan(ctx)
		outcome = Outcome{NameState: r.nameState, LostClaims: r.lostClaims}
		check := func(ctx context.Context) error {
			var unwiped error
			if r.Wipe {
				unwiped = r.awaitWipe(ctx)
				outcome.IsWiped = unwiped == nil
			}
			return errors.Join(unwiped, r.runGuardAfterRemoval(ctx))
		}
		return session.Work{Plan: p.plan, Phases: r.phases, Check: check}, err
	}
	shown, err = session.Run(ctx, config.Common, config.Spec.Cluster, look)
	return shown, outcome, err
}

func (r *removalRun) hasNode() bool { return r.leaving.Object.Metadata.UID != "" }

func (r *removalRun) phases() []session.Phase {
	runs, isControlPlane := r.nodeConf != "", r.leaving.IsControlPlane
	return []session.Phase{
		session.NewPhase("backup", isControlPlane && r.Backup != nil, r.Backup),
		session.NewPhase("drain", runs, r.drainLeavingNode),
		session.NewPhase("volumes", runs && r.hasAttachedVolumes, r.awaitDrainedVolumes),
		session.NewPhase("leave", runs, r.stopAndDeregister),
		session.NewPhase("drop", !runs, r.detachAndDeregister),
		session.NewPhase("control planes", isControlPlane, r.awaitRemainingControlPlanes),
	}
}
