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

// Removal is the node that gen remove takes out of the cluster, and what the rendezvous knows of it.
type Removal struct {
	Node string
	// Off says that the machine is switched off. LoseVolumes accepts the loss of local volumes, and Force that of pods too.
	Off, LoseVolumes, Force bool
	// Known is true if the rendezvous has a record of the name. The next three are from that record.
	Known, IsControlPlane, Revoked bool
	Pool                           string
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

// Fate says what becomes of the name of a node that is removed.
type Fate string

const (
	// Reopened is a node of the spec, which a blank machine can replace.
	Reopened Fate = "reopened"
	// Freed is a machine of a pool, whose place and name another one can take.
	Freed Fate = "freed"
	// Revoked is a name with which no machine can join.
	Revoked Fate = "revoked"
)

// Outcome is what people have to know after a removal.
type Outcome struct {
	Fate Fate
	// LostClaims have lost their local volumes, and are still Bound. Each is NAMESPACE/NAME.
	LostClaims []string
}

type object = kubeapi.Object

// removal is the state of one call of Run.
type removal struct {
	*session.Session
	Config
	Removal
	plane   *rolling.ControlPlane
	drainer *rolling.Drainer
	guard   *rolling.Guard
	// leaving has an empty Node if the cluster has none.
	leaving *session.Node
	fate    Fate
	// conf is the node.conf of a machine that runs, and empty for one that is off.
	conf string
	// staying are the other control planes that are healthy.
	staying    []*session.Node
	lostClaims []string
	// hasAttached is true if its Node has volumes to detach.
	hasAttached bool
}

// Run returns the plan if it came as far as showing one.
func Run(ctx context.Context, config Config, asked Removal) (shown *session.Plan, outcome Outcome, err error) {
	if version := config.version(); !version.SupportsGenApply() {
		return nil, outcome, fmt.Errorf("gen remove needs Kubernetes 1.31 or later, and the spec has %s: see docs/by-hand.md", version)
	}
	look := func(ctx context.Context, s *session.Session) (session.Work, error) {
		leaving, err := findLeaving(s.Nodes(), config, asked)
		if err != nil {
			return session.Work{}, err
		}
		plane := rolling.NewControlPlane(s)
		drainer := rolling.NewDrainer(plane, rolling.Consent{Evict: config.Evict, Force: asked.Force})
		r := &removal{Session: s, Config: config, Removal: asked, plane: plane, drainer: drainer, leaving: leaving}
		r.guard = rolling.NewGuard(drainer, nil)
		r.guard.Begin(leaving)
		p := &planner{r, session.NewPlan(config.Spec.Cluster.Metadata.Name.V, config.version())}
		err = p.look(ctx)
		outcome = Outcome{r.fate, r.lostClaims}
		return session.Work{Plan: p.plan, Phases: r.phases, Check: r.checkAtEnd}, err
	}
	shown, err = session.Run(ctx, config.Common, config.Spec.Cluster, look)
	return shown, outcome, err
}

func (r *removal) hasNode() bool { return r.leaving.Object.Metadata.UID != "" }

func (r *removal) phases() []session.Phase {
	runs, isPlane := r.conf != "", r.leaving.IsControlPlane
	return []session.Phase{
		session.NewPhase("backup", isPlane && r.Backup != nil, r.Backup),
		session.NewPhase("drain", runs, r.drainLeaving),
		session.NewPhase("volumes", runs && r.hasAttached, r.awaitDrainedVolumes),
		session.NewPhase("leave", runs, r.leave),
		session.NewPhase("drop", !runs, r.dropOff),
		session.NewPhase("control planes", isPlane, r.awaitMembers),
	}
}
