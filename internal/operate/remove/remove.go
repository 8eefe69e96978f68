// Package remove takes a node out of the cluster. It erases no disk, and changes no other machine.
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

// Config is one run.
type Config struct {
	Common session.Config
	Spec   *generate.Result
	// Evict has the pods without a controller that the drain may end, as NAMESPACE/NAME.
	Evict []string
	// Backup fetches a backup. If it is nil, the run takes none.
	Backup func(context.Context) error
}

func (c Config) version() kube.Version { return c.Spec.Machines[0].Version }

func (c Config) isInSpec(name string, pool bool) bool {
	return slices.ContainsFunc(c.Spec.Machines, func(p plan.Machine) bool { return p.Config.Name == name && p.Config.Pool == pool })
}

// Request is the node that gen remove takes out of the cluster, and what the rendezvous knows of it.
type Request struct {
	Node string
	// Off says that the machine is switched off. LoseVolumes accepts the loss of local volumes, and Force that of pods too.
	Off, LoseVolumes, Force bool
	// HasRecord is true if the rendezvous has a record of the name. The next three are from that record.
	HasRecord, IsControlPlane, Revoked bool
	Pool                               string
	// PoolUnknown is true for a worker whose name was freed, if the record does not say whether it was of a pool.
	PoolUnknown bool
	// Readmits is true if each rendezvous that answers ends the policy that keeps a removed machine out.
	Readmits bool
	Rendezvous
}

// Rendezvous does its part in the removal of one node.
type Rendezvous interface {
	// CheckStore returns an error if its store would lose its quorum.
	CheckStore(context.Context) error
	// Reopen deletes the Node and the members of etcd and the store, and lets a machine join with the name.
	Reopen(context.Context) error
	// Revoke removes the member of the store and, once the Node is gone, that of etcd.
	Revoke(context.Context) error
}

// ErrBusy is a part of an error of the Rendezvous that may pass, as while a leader is elected.
var ErrBusy = errors.New("no control plane can do it now")

// NameState says what becomes of the name of a node that is removed.
type NameState string

const (
	// NameReopened is a node of the spec, which a blank machine can replace.
	NameReopened NameState = "reopened"
	// NameFreed is a machine of a pool, whose place and name another one can take.
	NameFreed NameState = "freed"
	// NameRevoked is a name with which no machine can join.
	NameRevoked NameState = "revoked"
)

// Outcome is what people have to know after a removal.
type Outcome struct {
	NameState NameState
	// LostClaims have lost their local volumes, and are still Bound. Each is NAMESPACE/NAME.
	LostClaims []string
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
	// leaving has an empty Node if the cluster has none.
	leaving   *session.Node
	nameState NameState
	// nodeConf is the node.conf of a machine that runs, and empty for one that is off.
	nodeConf string
	// staying are the other control planes that are healthy.
	staying    []*session.Node
	lostClaims []string
	// hasAttachedVolumes is true if its Node has volumes to detach.
	hasAttachedVolumes bool
}

// Run returns the plan if it came as far as showing one.
func Run(ctx context.Context, config Config, request Request) (shown *session.Plan, outcome Outcome, err error) {
	if version := config.version(); !version.SupportsGenApply() {
		return nil, outcome, fmt.Errorf("gen remove needs Kubernetes 1.31 or later, and the spec has %s: see docs/by-hand.md", version)
	}
	look := func(ctx context.Context, s *session.Session) (session.Work, error) {
		leaving, err := findLeavingNode(s.Nodes(), config, request)
		if err != nil {
			return session.Work{}, err
		}
		controlPlane := rolling.NewControlPlane(s)
		drainer := rolling.NewDrainer(controlPlane, rolling.DrainConsent{Evict: config.Evict, Force: request.Force})
		r := &removalRun{Session: s, Config: config, Request: request, controlPlane: controlPlane, drainer: drainer, leaving: leaving}
		r.guard = rolling.NewGuard(drainer, nil)
		r.guard.BeginBatch(leaving)
		p := &removalPlanner{r, session.NewPlan(config.Spec.Cluster.Metadata.Name.V, config.version())}
		err = p.buildPlan(ctx)
		outcome = Outcome{r.nameState, r.lostClaims}
		return session.Work{Plan: p.plan, Phases: r.phases, Check: r.checkAtEnd}, err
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
