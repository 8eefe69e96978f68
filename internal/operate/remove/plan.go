package remove

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/problem"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// removalPlanner builds the plan of a removal.
type removalPlanner struct {
	*removalRun
	plan *session.Plan
}

// buildPlan inspects the cluster and the leaving machine, and fills in the plan. Unlike gen apply, it does not require
// a healthy cluster.
func (p *removalPlanner) buildPlan(ctx context.Context) error {
	p.plan.ClusterVersion = p.Kubeadm.Text("kubernetesVersion")
	if p.Off && p.hasNode() { // wait first, because other control planes may have died at the same time, and still appear Ready
		if err := p.awaitKubeletUnreachable(ctx); err != nil {
			return err
		}
	}
	if p.leaving.IsControlPlane {
		p.plan.Refusals.AddMessages(p.Node, p.checkQuorums(ctx)...)
		p.addRefusal(code.EndpointAtRisk, p.checkEndpoint(ctx)...)
	}
	if err := p.checkOffOrReachable(ctx); err != nil {
		return err
	}
	p.describeChanges()
	if p.Wipe {
		p.planWipe(ctx)
	}
	for _, n := range p.Nodes() {
		rolling.WarnIfBroken(p.plan, n)
	}
	if err := p.planVolumeDetach(ctx); err != nil {
		return err
	}
	if !p.hasNode() {
		return nil
	}
	if err := p.checkLocalDataLoss(ctx); err != nil {
		return err
	}
	if p.Off {
		return p.warnOfLostPods(ctx)
	}
	if p.nodeConf == "" { // the plan already refuses the removal
		return nil
	}
	return p.drainer.NewForecast(p.plan, nil).PredictDrainForRemoval(ctx, p.leaving)
}

func (p *removalPlanner) addRefusal(cause code.Code, texts ...string) {
	p.plan.Refusals.Add(cause, p.Node, texts...)
}

func findLeavingNode(all session.Nodes, config Config, request Request) (*session.Node, error) {
	var names []string
	for _, n := range all {
		names = append(names, n.Name)
	}
	if i := slices.Index(names, request.Node); i >= 0 {
		all[i].IsControlPlane = all[i].IsControlPlane || request.IsControlPlane // the Node's role label may have been removed
		return all[i], nil
	}
	hints := config.Common.Hints
	switch near := problem.Nearest(request.Node, names); {
	case request.HasRecord:
		return &session.Node{Name: request.Node, IsControlPlane: request.IsControlPlane}, nil
	case config.isInSpec(request.Node, false):
		return nil, fmt.Errorf("%s has never joined, so there is nothing to remove; %s revokes its boot config",
			request.Node, hints.Command("revoke", request.Node))
	case config.isInSpec(request.Node, true):
		return nil, fmt.Errorf("%s is a pool: name one of its machines, as %s does", request.Node, hints.Command("status"))
	case near != "":
		return nil, fmt.Errorf("the cluster has no node %s, did you mean %s?", request.Node, near)
	}
	return nil, fmt.Errorf("the cluster has no node %s: %s lists them", request.Node, hints.Command("status"))
}

func (p *removalPlanner) powerOffAdvice() string {
	if p.Wipe {
		return "only a working machine can be wiped, so fix it; or power it off permanently, replace -wipe with -off, and erase its disk"
	}
	return "power it off permanently, and add -off"
}

func (p *removalPlanner) callTimeout() time.Duration {
	return min(p.ScaleTimeout(60*p.PollInterval), p.Timeout)
}

// checkOffOrReachable refuses the removal unless the machine is declared off, or gen can reach it. If gen deleted the
// Node of a machine that is only disconnected, a StatefulSet's pod could run twice. A machine without a Node only
// causes a warning.
func (p *removalPlanner) checkOffOrReachable(ctx context.Context) error {
	n := p.leaving
	switch {
	case !p.hasNode() && !p.Off:
		p.plan.Warnings.Add(code.MachineNotStoppable, n.Name,
			"it has no Node, so gen cannot reach it: unless gen remove has stopped it, power it off and wipe it")
	case p.Off, len(p.plan.Refusals) > 0:
	case n.IsKubeletUnreachable():
		p.addRefusal(code.MachineNotStoppable, "its kubelet is silent, and the machine may only be cut off: "+p.powerOffAdvice())
	default:
		if err := p.readRunningMachine(ctx); err != nil {
			p.addRefusal(code.MachineNotStoppable, fmt.Sprintf("gen cannot stop it: %v; %s", err, p.powerOffAdvice()))
		}
	}
	return context.Cause(ctx)
}

// awaitKubeletUnreachable waits for Kubernetes to notice that the machine is off, which takes at most 50 seconds by
// default. If the kubelet still reports after that time, the removal is refused.
func (p *removalPlanner) awaitKubeletUnreachable(ctx context.Context) error {
	n, reports := p.leaving, errors.New("Kubernetes has not noticed yet that it is off")
	if !n.IsKubeletUnreachable() {
		p.Progressf("  %s: waiting until Kubernetes notices that it is off", n.Name)
	}
	err := p.Await(ctx, 70*p.PollInterval, func() error {
		if err := p.RefreshNode(ctx, n); err != nil || n.IsKubeletUnreachable() {
			return err
		}
		return reports
	})
	if !errors.Is(err, reports) {
		return err
	}
	p.addRefusal(code.MachineStillRunning, "its kubelet still reports, so the machine is running: check the name, or run this without -off")
	return nil
}

// readRunningMachine reads node.conf and the pool name from the leaving machine. Except in a dry run, it also waits
// for any job that an earlier run has left running.
func (p *removalPlanner) readRunningMachine(ctx context.Context) error {
	n := p.leaving
	seen, err := p.Call(ctx, n, p.callTimeout(), "leaving", nil)
	switch {
	case err != nil:
		return err
	case seen["conf"] == "":
		return errors.New("Muster has not set it up")
	case strings.HasPrefix(seen["state"], "running") && !p.DryRun:
		p.Progressf("  %s: waiting for the job of an earlier run", n.Name)
		if err := p.AwaitOrphanedJob(ctx, n); err != nil && !errors.As(err, new(*session.JobFailure)) {
			return err
		}
	}
	p.nodeConf = seen["conf"]
	p.Pool = cmp.Or(p.Pool, change.ParseRecord(seen["record"])["pool"])
	return nil
}

// describeChanges decides whether the node's name is reopened, freed or revoked, and adds the changes to the plan.
func (p *removalPlanner) describeChanges() {
	n := p.leaving
	note := func(needed bool, text string) {
		if needed {
			p.plan.Changes.Add(n.Name, text)
		}
	}
	if n.IsControlPlane && p.Backup != nil {
		p.plan.Changes.Add("", "backup")
	}
	note(p.nodeConf != "", "drain")
	note(p.nodeConf != "" && !p.Wipe, "Kubernetes stops on it permanently; its disk is not erased")
	note(p.nodeConf != "" && p.Wipe, "Kubernetes stops on it permanently")
	note(n.IsControlPlane, "it leaves etcd and the rendezvous' store")
	note(p.hasNode(), "its Node is deleted")
	p.nameState = NameRevoked
	switch {
	case p.Revoked:
		note(true, "its boot config stays revoked")
	case p.isInSpec(n.Name, false):
		p.nameState = NameReopened
		note(true, "it is in the spec, so a blank machine can join in its place")
	case cmp.Or(p.Pool, n.PoolLabel()) != "":
		p.nameState = NameFreed
		note(true, "its place in its pool is free again")
	case p.PoolUnknown && !p.hasNode() && len(p.Spec.Cluster.Spec.Pools.Items) > 0:
		p.nameState = NameFreed
		note(true, "its name stays free")
		p.plan.Warnings.Addf(code.PoolUnknown, n.Name,
			"the rendezvous no longer knows whether it was of a pool: if it was a node of the spec, "+
				"run %s", p.Hints.Command("revoke", "nodes/"+n.Name))
	default:
		note(true, "it is not in the spec, so its boot config is revoked")
	}
	if p.Off {
		p.describePoweredOff()
	}
	if n.IsControlPlane && !p.Wipe {
		advice := "so wipe it"
		if p.nodeConf != "" {
			advice += ": add -wipe now, because gen cannot reach it afterwards"
		}
		p.plan.Warnings.Add(code.WipeRequired, n.Name, "its disk keeps the cluster's keys and Secrets, "+advice)
	}
	if n.IsControlPlane && len(p.staying) == 2 && p.nameState == NameRevoked {
		p.plan.Warnings.Add(code.TwoControlPlanes, "", "two control planes stay, and the cluster stops if either of them does")
	}
}
