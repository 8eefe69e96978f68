// Package maintenance implements gen drain and gen uncordon, which take a machine out of service for hardware work, and
// bring it back. The mark on the Node is their only state. Start reading at Drain.
package maintenance

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// Config configures one run of gen drain or gen uncordon.
type Config struct {
	Common  session.Config
	Spec    *generate.Result
	Node    string
	Consent rolling.DrainConsent
	// Backup fetches a backup before a control plane is drained. If Backup is nil, no backup is taken.
	Backup func(context.Context) error
	// SilentStores lists the control planes through which the rendezvous' store cannot be read.
	SilentStores func(context.Context) []string
}

// machineRun is the state of one run.
type machineRun struct {
	*session.Session
	Config
	node         *session.Node
	plan         *session.Plan
	controlPlane *rolling.ControlPlane
	drainer      *rolling.Drainer
	guard        *rolling.Guard
	update       *rolling.NodeUpdate
}

// run calls session.Run with an operation on the machine that config names.
func run(ctx context.Context, config Config, operation func(*machineRun, context.Context) (session.Work, error)) (*session.Plan, error) {
	version := config.Spec.Machines[0].Version
	if !version.SupportsGenApply() {
		return nil, fmt.Errorf("this command needs Kubernetes 1.31 or later, and the spec has %s: use kubectl", version)
	}
	return session.Run(ctx, config.Common, config.Spec.Cluster, func(ctx context.Context, s *session.Session) (session.Work, error) {
		n, err := findNode(s, config.Node)
		if err != nil {
			return session.Work{}, err
		}
		r := &machineRun{Session: s, Config: config, node: n, controlPlane: rolling.NewControlPlane(s)}
		r.plan = session.NewPlan(config.Spec.Cluster.Metadata.Name.V, version)
		r.plan.ClusterVersion = s.Kubeadm.Text("kubernetesVersion")
		r.plan.SpecIgnored = true
		r.drainer = rolling.NewDrainer(r.controlPlane, config.Consent)
		gate, err := rolling.NewGate(r.drainer)
		if err != nil {
			return session.Work{}, err
		}
		r.update = gate.UpdateFor(n)
		r.guard = rolling.NewGuard(r.drainer, gate)
		r.guard.BeginBatch(n)
		return operation(r, ctx)
	})
}

func findNode(s *session.Session, name string) (*session.Node, error) {
	var names []string
	for _, n := range s.Nodes() {
		names = append(names, n.Name)
	}
	if i := slices.Index(names, name); i >= 0 {
		return s.Nodes()[i], nil
	}
	if near := problem.Nearest(name, names); near != "" {
		return nil, fmt.Errorf("the cluster has no node %s, did you mean %s?", name, near)
	}
	return nil, fmt.Errorf("the cluster has no node %s: %s lists them", name, s.Hints.Command("status"))
}
