package maintenance

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/redundancy"
	"muster/internal/operate/session"
)

// apiService is the value of -accept-downtime that lets the API be down while the machine is off.
const apiService = "service/default/kubernetes"

const apiDowntimeAdvice = "add -accept-downtime " + apiService + ", if the API may be down while the machine is off"

func (r *machineRun) acceptsAPIDowntime() bool {
	return slices.ContainsFunc(r.Consent.Downtime, func(value string) bool { return strings.EqualFold(value, apiService) })
}

// planControlPlane refuses to drain a control plane without which the API may be down.
func (r *machineRun) planControlPlane(ctx context.Context) {
	if r.acceptsAPIDowntime() {
		r.plan.Warnings.Add(code.APIDowntime, r.node.Name, "the API may be down while it is off; that alone stops no pod")
		return
	}
	staying, err := r.checkQuorum(ctx)
	if err != nil {
		r.plan.Refusals.Add(code.QuorumAtRisk, r.node.Name, err.Error())
		return
	}
	endpoint := redundancy.Endpoint{Session: r.Session, Common: r.Common, Cluster: r.Spec.Cluster, Plan: r.plan, Leaving: r.node,
		Staying: staying, Alternative: apiDowntimeAdvice}
	r.plan.Refusals.Add(code.EndpointAtRisk, r.node.Name, endpoint.Check(ctx)...)
}

// awaitQuorum repeats the plan's check, because the drain may have taken minutes.
func (r *machineRun) awaitQuorum(ctx context.Context) error {
	if !r.node.IsControlPlane || r.acceptsAPIDowntime() {
		return nil
	}
	return r.Await(ctx, min(60*r.PollInterval, r.Timeout), func() error {
		_, err := r.checkQuorum(ctx)
		return err
	})
}

// checkQuorum returns the other control planes that are healthy, or an error unless they are more than half of all.
// Unlike a removed machine, this one stays a member of etcd and of the rendezvous' store.
func (r *machineRun) checkQuorum(ctx context.Context) (session.Nodes, error) {
	healthy, members, err := redundancy.ReadOthers(ctx, r.controlPlane, r.node)
	if err != nil {
		return nil, fmt.Errorf("%w, so gen cannot tell whether it keeps its quorum: see %s", err, r.Hints.Command("status", "-check"))
	}
	silent := r.SilentStores(ctx)
	healthy = pick.Where(healthy, func(n *session.Node) bool { return !slices.Contains(silent, n.Name) })
	var away session.Nodes
	for _, n := range r.Nodes().ControlPlanes() {
		if !slices.Contains(members, n.Name) {
			members = append(members, n.Name)
		}
		if n != r.node && n.IsUnderMaintenance() {
			away = append(away, n)
		}
	}
	down := pick.Where(members, func(name string) bool { return name != r.node.Name && !healthy.Has(name) })
	const lost = "without it the control planes would lose their quorum"
	switch {
	case 2*len(healthy) > len(members):
		return healthy, nil
	case len(members) < 3:
		return nil, fmt.Errorf("%s, because there are fewer than three: add control planes, or %s", lost, apiDowntimeAdvice)
	case len(away) > 0:
		return nil, fmt.Errorf("%s, because %s is under maintenance: first run %s", lost, session.JoinNames(away),
			r.Hints.Command("uncordon", away[0].Name))
	}
	return nil, fmt.Errorf("%s, because %s is not healthy: see %s", lost, problem.Names(down), r.Hints.Command("status", "-check"))
}
