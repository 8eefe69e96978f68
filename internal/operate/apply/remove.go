package apply

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
	"muster/templates"
)

// Removal is the node that gen remove takes out of the cluster, and what the rendezvous knows of it.
type Removal struct {
	Node string
	// Off says that the machine is switched off. Force accepts the loss of pods and of local volumes.
	Off, Force bool
	// Known is true if the rendezvous has a record of the name. The next three are from that record.
	Known, IsControlPlane, Revoked bool
	Pool                           string
	// Readmits is true if each rendezvous that answers ends the policy that keeps a removed machine out.
	Readmits bool
	// CheckStore returns an error if the rendezvous' store would lose its quorum.
	CheckStore func(context.Context) error
	// Reopen deletes the Node and the members of etcd and the store, and lets a machine join with the name. Revoke removes
	// the member of the store and, once the Node is gone, that of etcd.
	Reopen, Revoke func(context.Context) error
}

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

// removal is the state of one call of Remove.
type removal struct {
	*run
	Removal
	// leaving has an empty Node if the cluster has none.
	leaving *machine
	fate    Fate
	// conf is the node.conf of a machine that runs, and empty for one that is off.
	conf string
	// staying are the other control planes that are healthy.
	staying []*machine
}

// Remove takes a node out of the cluster. It erases no disk, and changes no other machine.
func Remove(ctx context.Context, config Config, asked Removal) (*Plan, Fate, error) {
	r := &removal{run: &run{Config: config, forcesDrain: asked.Force}, Removal: asked}
	if version := config.Spec.Machines[0].Version; !version.Applies() {
		return nil, "", fmt.Errorf("gen remove needs Kubernetes 1.31 or later, and the spec says %s: see docs/by-hand.md", version)
	}
	if err := r.readSpec(); err != nil {
		return nil, "", err
	}
	plan, err := r.carryOut(ctx, r.look, r.phases)
	return plan, r.fate, err
}

func (r *removal) hasNode() bool { return r.leaving.node.Metadata.UID != "" }

func (r *removal) phases() []phase {
	runs, isPlane := r.conf != "", r.leaving.isPlane
	return []phase{
		{"backup", isPlane && r.Backup != nil, r.Backup},
		{"drain", runs, r.drainLeaving},
		{"leave", runs, r.leave},
		{"drop", !runs, r.drop},
		{"control planes", isPlane, r.awaitMembers},
	}
}

func (r *removal) drainLeaving(ctx context.Context) error {
	m := r.leaving
	if err := r.refresh(ctx, m); err != nil {
		return fmt.Errorf("%s: %w", m.name, err)
	}
	moved, err := r.drain(ctx, m)
	switch {
	case err == nil && r.hasOtherSchedulableNode(m):
		return r.awaitReplicas(ctx, moved)
	case err == nil:
		return nil
	case r.Force && ctx.Err() == nil:
		r.say("  warning: going on, because of -force: %v", err)
		return nil
	}
	return errors.Join(fmt.Errorf("%s stays, because its drain has not ended: %w\n-force ends such pods", m.name, err), r.uncordon(ctx, m))
}

// leave starts the machine's job first, because nothing reaches a machine that has no Node.
func (r *removal) leave(ctx context.Context) error {
	m := r.leaving
	if m.isPlane { // the drain may have taken minutes
		if refusals := r.checkQuorums(ctx); len(refusals) > 0 {
			return errors.Join(fmt.Errorf("%s stays: %s", m.name, refusals[0]), r.uncordon(ctx, m))
		}
	}
	if err := r.sendLeaveJob(ctx); err != nil {
		return fmt.Errorf("%s: %w", m.name, err)
	}
	err := r.drop(ctx)
	if err == nil || ctx.Err() != nil {
		return err
	}
	return errors.Join(err, r.callBack(ctx))
}

func (r *removal) sendLeaveJob(ctx context.Context) error {
	m := r.leaving
	conf, err := change.ParseConf(r.conf)
	if err != nil {
		return err
	}
	j := r.bareJob(m, templates.StepRetire, templates.StepLeave)
	j.add("node_uid", m.node.Metadata.UID)
	j.add("retired_units", "kubelet.service")
	if m.isPlane {
		j.add("retired_units", "muster-rendezvous.service", "muster-backup.timer", "muster-renew-certificates.timer")
	}
	if m.isPlane && r.Spec.Cluster.Spec.Kubernetes.VirtualIP.Set {
		j.add("retired_units", "keepalived.service")
	}
	for _, w := range r.wanted {
		if t := w.Plan.Target; t.IsControlPlane() && t.Name.V != m.name && r.run.hasNode(t.Name.V) {
			j.add("servers", net.JoinHostPort(t.Node.Address.V.String(), fmt.Sprint(t.Kubernetes.APIServer.BindPort.V)))
		}
	}
	archive, err := j.pack("", conf.Text("RUNTIME_SERVICE"), []byte(r.conf))
	if err != nil {
		return err
	}
	return r.send(ctx, j, archive)
}

// callBack ends the wait of the machine's job after the cluster has refused to drop it.
func (r *removal) callBack(ctx context.Context) error {
	m := r.leaving
	if r.refresh(ctx, m) != nil {
		return errors.New("its Node is deleted already: run the same command again")
	}
	if err := r.follow(ctx, m, orphaned); !isUndone(err) {
		return err
	}
	r.say("  %s: it works as before", m.name)
	return r.uncordon(ctx, m)
}

// drop lets the rendezvous go first, so that the Node stays if it refuses.
func (r *removal) drop(ctx context.Context) error {
	if _, err := r.holds(ctx); err != nil {
		return err
	}
	if err := r.checkSameNode(ctx); err != nil {
		return err
	}
	pods, err := r.podsLeft(ctx) // before a blank machine can get some
	if err != nil {
		return err
	}
	if r.keepsOut() {
		if err := r.keepOut(ctx); err != nil {
			return err
		}
	}
	tell := r.Reopen
	if r.fate == Revoked {
		tell = r.Revoke
	}
	if err := r.tellRendezvous(ctx, tell); err != nil {
		return err
	}
	if !r.hasNode() {
		return nil
	}
	only := object{"preconditions": object{"uid": r.leaving.node.Metadata.UID}} // a blank machine may have joined already
	err = r.api.Do(ctx, http.MethodDelete, r.leaving.path(), only, nil)
	if err != nil && !kubeapi.Is(err, http.StatusNotFound) && !kubeapi.Is(err, http.StatusConflict) {
		return err
	}
	r.leaving.gone = true
	r.say("  %s: its Node is deleted", r.Node)
	r.deletePods(ctx, pods)
	if r.fate != Revoked || !r.leaving.isPlane {
		return nil
	}
	return r.tellRendezvous(ctx, r.Revoke)
}

// checkSameNode notices what has happened since the plan: a blank machine has joined, or one that was off has returned.
func (r *removal) checkSameNode(ctx context.Context) error {
	now := &machine{}
	err := r.api.Get(ctx, r.leaving.path(), &now.node)
	switch {
	case kubeapi.Is(err, http.StatusNotFound):
		return nil
	case err != nil:
		return err
	case now.node.Metadata.UID != r.leaving.node.Metadata.UID:
		return fmt.Errorf("another machine has joined as %s since the plan, so nothing is removed", r.Node)
	case r.Off && !now.kubeletIsSilent():
		return fmt.Errorf("the kubelet of %s reports again, so the machine is on, and stays: leave out -off", r.Node)
	}
	return nil
}

// ErrBusy is a part of an error of Removal's functions that may pass, as while a leader is elected.
var ErrBusy = errors.New("no control plane can do it now")

func (r *removal) tellRendezvous(ctx context.Context, tell func(context.Context) error) error {
	return r.await(ctx, min(60*r.Pause, r.Timeout), func() error {
		err := tell(ctx)
		if err != nil && !errors.Is(err, ErrBusy) {
			return final{err}
		}
		return err
	})
}

// awaitMembers ends when the control planes that were healthy are healthy again, without the member that has left.
func (r *removal) awaitMembers(ctx context.Context) error {
	before := r.staying
	err := r.await(ctx, r.Timeout, func() error {
		members, err := r.readPlanes(ctx)
		if err != nil {
			return err
		}
		if slices.Contains(members, r.Node) {
			return fmt.Errorf("etcd still has the member %s: see docs/upgrade.md, \"etcd\"", r.Node)
		}
		if ill := where(before, func(m *machine) bool { return !slices.Contains(r.staying, m) }); len(ill) > 0 {
			return fmt.Errorf("%s is removed, but %s is not healthy since: see gen status -check", r.Node, namesOf(ill))
		}
		return nil
	})
	if err != nil || r.Off {
		return err
	}
	// The drain of the next command could not find out that it has left. Nor can this run, if an interrupted one has
	// deleted the Node, so it waits the whole time again.
	return r.waitOutReconnects(ctx, 0, r.Node+" has left")
}
