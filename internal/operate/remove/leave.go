package remove

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/templates"
)

func (r *removalRun) drainLeavingNode(ctx context.Context) error {
	n := r.leaving
	if err := r.RefreshNode(ctx, n); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	if err := r.checkBeforeDrain(ctx); err != nil {
		return fmt.Errorf("%s is not removed: %w", n.Name, err)
	}
	err := r.drainer.DrainForRemoval(ctx, n)
	if r.Force && ctx.Err() == nil {
		if err != nil {
			r.Warnf(code.PodsEvicted, n.Name, "continuing because of -force: %s", session.WithoutAdvice(err))
		}
		r.guard.AcceptAllPodLosses()
		return nil
	}
	if err == nil {
		return nil
	}
	const advice = "to remove it although pods are lost, add -force"
	return errors.Join(fmt.Errorf("%s is not removed, because its drain has not finished: %w\n%s", n.Name, err, advice),
		r.drainer.Uncordon(ctx, n), r.drainer.CleanUpFailedDrain(ctx, err))
}

func (r *removalRun) checkBeforeDrain(ctx context.Context) error {
	if err := r.guard.Check(ctx); err != nil {
		return err
	}
	// A node that gen has already cordoned resumes the drain of an interrupted run.
	if r.Force || rolling.IsCordonedByGen(r.leaving) {
		return nil
	}
	return r.guard.CheckEarlierRuns(ctx, r.leaving)
}

// runGuardAfterRemoval runs the Guard after the removal. It skips the Guard if the machine was off, because that removal stops
// no running pods.
func (r *removalRun) runGuardAfterRemoval(ctx context.Context) error {
	if r.nodeConf == "" {
		return nil
	}
	return r.guard.Check(ctx)
}

// stopAndDeregister removes a running machine. It first starts the job that stops the machine, because gen cannot
// reach a machine after its Node is deleted. If deregistration fails, the job is canceled.
func (r *removalRun) stopAndDeregister(ctx context.Context) error {
	n := r.leaving
	if err := r.checkBeforeLeaving(ctx); err != nil { // check again, because the drain may have taken minutes
		return errors.Join(err, r.drainer.Uncordon(ctx, n))
	}
	if err := r.sendLeaveJob(ctx); err != nil {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	err := r.recheckAndDeregister(ctx)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return errors.Join(err, r.cancelLeaveJob(ctx))
}

// recheckAndDeregister repeats the quorum and health checks just before deregisterNode, which is the last moment at
// which the machine's job can be canceled.
func (r *removalRun) recheckAndDeregister(ctx context.Context) error {
	if err := r.checkBeforeLeaving(ctx); err != nil {
		return err
	}
	if err := r.drainer.WithdrawEndpoints(ctx, r.leaving); err != nil {
		return err
	}
	return r.deregisterNode(ctx)
}

func (r *removalRun) checkBeforeLeaving(ctx context.Context) error {
	if r.leaving.IsControlPlane {
		err := r.Await(ctx, min(60*r.PollInterval, r.Timeout), func() error { // retry, because the VIP may be moving
			if refusals := r.checkQuorums(ctx); len(refusals) > 0 {
				return fmt.Errorf("%s stays: %s", r.Node, refusals[0])
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if err := r.guard.Check(ctx); err != nil {
		return fmt.Errorf("%s stays: %w", r.Node, err)
	}
	leaving := session.Nodes{r.leaving}
	if err := r.guard.CheckBeforeStop(ctx, leaving, leaving); err != nil {
		return fmt.Errorf("%s stays: %w", r.Node, err)
	}
	return nil
}

func (r *removalRun) sendLeaveJob(ctx context.Context) error {
	n := r.leaving
	conf, err := change.ParseNodeConf(r.nodeConf)
	if err != nil {
		return err
	}
	j := session.NewJobFactory(r.Common, r.Spec.Cluster, r.version()).New(n, templates.StepRetire, templates.StepLeave)
	j.Until = templates.StepLeave
	if r.Wipe {
		j.Steps = append(j.Steps, templates.StepWipe)
	}
	j.Add("node_uid", n.Object.Metadata.UID)
	j.Add("retired_units", "kubelet.service")
	if n.IsControlPlane {
		j.Add("retired_units", "muster-rendezvous.service", "muster-backup.timer", "muster-renew-certificates.timer")
	}
	if n.IsControlPlane && r.Spec.Cluster.Spec.Kubernetes.VirtualIP.Set {
		j.Add("retired_units", "keepalived.service")
	}
	for _, p := range r.Spec.Machines {
		if t := p.Target; t.IsControlPlane() && t.Name.V != n.Name && r.Nodes().Has(t.Name.V) {
			j.Add("servers", net.JoinHostPort(t.Node.Address.V.String(), fmt.Sprint(t.Kubernetes.APIServer.BindPort.V)))
		}
	}
	return r.Send(ctx, j, session.MachineSetup{Runtime: conf.Text("RUNTIME_SERVICE"), Conf: []byte(r.nodeConf)})
}

// cancelLeaveJob rolls back the machine's waiting job after deregistration has failed, and uncordons the node.
func (r *removalRun) cancelLeaveJob(ctx context.Context) error {
	n := r.leaving
	if r.RefreshNode(ctx, n) != nil {
		return errors.New("its Node is deleted already: run the same command again")
	}
	if err := r.AwaitOrphanedJob(ctx, n); !session.IsRolledBack(err) {
		return err
	}
	r.Progressf("  %s: it works as before", n.Name)
	return r.drainer.Uncordon(ctx, n)
}

// deregisterNode reopens or revokes the name in the rendezvous, and then deletes the Node. In this order, the Node is
// kept if the rendezvous refuses.
func (r *removalRun) deregisterNode(ctx context.Context) error {
	if err := r.CheckLease(ctx); err != nil {
		return err
	}
	if err := r.checkNodeUnchanged(ctx); err != nil {
		return err
	}
	// List the pods now, before a replacement machine can get pods under the same node name.
	pods, err := r.listPodsIfPoweredOff(ctx)
	if err != nil {
		return err
	}
	if r.Off { // gen could not disable its kubelet, which would register again
		if err := r.createBlockPolicy(ctx); err != nil {
			return err
		}
	}
	if r.hasNode() { // the report is from an earlier machine with this name
		if err := r.API.Delete(ctx, r.wipeReportPath()); err != nil {
			return err
		}
	}
	tell := r.Reopen
	if r.nameState == NameRevoked {
		tell = r.Revoke
	}
	if err := r.retryWhileRendezvousBusy(ctx, tell); err != nil {
		return err
	}
	if !r.hasNode() {
		return nil
	}
	// The UID protects the Node of a replacement machine that may have joined already.
	only := object{"preconditions": object{"uid": r.leaving.Object.Metadata.UID}}
	err = r.API.Do(ctx, http.MethodDelete, r.leaving.Path(), only, nil)
	if err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) && !kubeapi.HasStatusCode(err, http.StatusConflict) {
		return err
	}
	r.leaving.MarkGone()
	r.Progressf("  %s: its Node is deleted", r.Node)
	r.forceDeletePods(ctx, pods)
	if r.nameState != NameRevoked || !r.leaving.IsControlPlane {
		return nil
	}
	return r.retryWhileRendezvousBusy(ctx, r.Revoke)
}

// checkNodeUnchanged returns an error if, since the plan, a replacement machine has joined with the same name, or a
// machine that was declared off reports again.
func (r *removalRun) checkNodeUnchanged(ctx context.Context) error {
	now := &session.Node{}
	err := r.API.Get(ctx, r.leaving.Path(), &now.Object)
	switch {
	case kubeapi.HasStatusCode(err, http.StatusNotFound):
		return nil
	case err != nil:
		return err
	case now.Object.Metadata.UID != r.leaving.Object.Metadata.UID:
		return fmt.Errorf("another machine has joined as %s since the plan, so nothing is removed", r.Node)
	case r.Off && !now.IsKubeletUnreachable():
		return fmt.Errorf("the kubelet of %s reports again, so the machine is running, and is not removed: run this without -off", r.Node)
	}
	return nil
}

func (r *removalRun) retryWhileRendezvousBusy(ctx context.Context, tell func(context.Context) error) error {
	return r.Await(ctx, min(60*r.PollInterval, r.Timeout), func() error {
		err := tell(ctx)
		if err != nil && !errors.Is(err, ErrBusy) {
			return session.Permanent(err)
		}
		return err
	})
}

// awaitRemainingControlPlanes waits until etcd no longer lists the removed member, and the control planes that were
// healthy before are healthy again.
func (r *removalRun) awaitRemainingControlPlanes(ctx context.Context) error {
	before := r.staying
	err := r.Await(ctx, r.Timeout, func() error {
		members, err := r.readOtherControlPlanes(ctx)
		if err != nil {
			return err
		}
		if slices.Contains(members, r.Node) {
			return fmt.Errorf("etcd still has the member %s: see docs/operate/upgrade.md, \"etcd\"", r.Node)
		}
		if unhealthy := pick.Where(before, func(n *session.Node) bool { return !slices.Contains(r.staying, n) }); len(unhealthy) > 0 {
			return fmt.Errorf("%s is removed, but %s is not healthy since the removal: see %s", r.Node, session.JoinNames(unhealthy),
				r.Hints.Command("status", "-check"))
		}
		return nil
	})
	if err != nil || r.Off {
		return err
	}
	// Wait for the nodes to reconnect here, because the next command's drain cannot detect that a control plane has
	// just left. The time of the removal is unknown if an interrupted run has deleted the Node, so always wait the
	// full time.
	return r.controlPlane.SleepForReconnects(ctx, 0, r.Node+" has left")
}
