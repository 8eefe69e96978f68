package rendezvous

import (
	"context"
	"io"
	"log/slog"
	"slices"

	"muster/internal/secrets/credential"
)

// AcquireInit asks for the right to run kubeadm init. The error has CodeCommitted if an init is committed, and
// CodeHeld if another control plane has the right.
//
// Before it grants the lease, it checks in the record that it writes that the store has lost nothing. The check in
// checkControlPlane is not enough, because its read may have been answered by another member.
func (s *Service) AcquireInit(ctx context.Context, id Identity, ask Ask) (Lease, error) {
	ask.Node = id.Name
	if err := s.checkControlPlane(ctx, id, ask.check()); err != nil {
		return Lease{}, err
	}
	lease, err := update(ctx, s.Store, keyInit, func(l *Lease, version int64) (bool, error) {
		if version == 0 || (l.Committed == nil && s.knowsCommitted()) {
			return false, errLost()
		}
		return true, l.Acquire(ask, s.silent(keyInit, version), s.now())
	})
	s.decided("init lease", id, err, slog.Int64("epoch", lease.Epoch))
	if err == nil {
		s.noteStep(ctx, id, "kubeadm init")
	}
	return lease, err
}

// RenewInit notes that the holder of the init lease is alive.
func (s *Service) RenewInit(ctx context.Context, id Identity, held Held) (Lease, error) {
	return s.renew(ctx, id, keyInit, held)
}

// ReleaseInit gives the init lease back after a failed kubeadm init, so that another control plane may try.
func (s *Service) ReleaseInit(ctx context.Context, id Identity, held Held) (Lease, error) {
	return s.release(ctx, id, keyInit, held)
}

// CommitInit makes this node's init the cluster's, for ever. After that, other nodes may join.
func (s *Service) CommitInit(ctx context.Context, id Identity, held Held) (Lease, error) {
	held.Node = id.Name
	if err := s.checkControlPlane(ctx, id, nil); err != nil {
		return Lease{}, err
	}
	if err := s.lockDownRestoredCluster(ctx, id.Name); err != nil {
		return Lease{}, err
	}
	lease, err := update(ctx, s.Store, keyInit, func(l *Lease, _ int64) (bool, error) { return l.Commit(held, s.now()) })
	s.decided("init commit", id, err, slog.Int64("epoch", held.Epoch))
	if err != nil {
		return lease, err
	}
	s.KnowCommitted()
	// The node that made the cluster has joined it. If this write fails, the node calls CommitInit again.
	_, err = update(ctx, s.Store, nodePrefix+id.Name, func(n *Node, _ int64) (bool, error) {
		n.Name = id.Name
		n.Role = id.Role
		n.Serial = id.Serial
		n.Machine = lease.Committed.Machine
		n.Close(s.now())
		return true, nil
	})
	return lease, err
}

// AcquireJoin asks for the right to join as a further control plane, which one node has at a time. It first removes
// what unfinished joins left in the cluster. etcd allows only one learner, so a leftover one would block all joins.
func (s *Service) AcquireJoin(ctx context.Context, id Identity, ask Ask) (Lease, error) {
	ask.Node = id.Name
	if err := s.checkControlPlane(ctx, id, ask.check()); err != nil {
		return Lease{}, err
	}
	if _, err := s.Committed(ctx); err != nil {
		return Lease{}, err
	}
	if err := s.checkOpen(ctx, id.Name); err != nil {
		return Lease{}, err
	}
	// This control plane has to be in the cluster to remove leftovers. If it is not, it must not take the lease.
	if _, err := s.Cluster.EtcdMembers(ctx); err != nil {
		return Lease{}, clusterError(err)
	}
	lease, err := update(ctx, s.Store, keyJoin, func(l *Lease, version int64) (bool, error) {
		return true, l.Acquire(ask, s.silent(keyJoin, version), s.now())
	})
	if err != nil {
		s.decided("join lease", id, err, slog.Int64("epoch", lease.Epoch))
		return lease, err
	}
	lease, err = s.removeUnfinished(ctx, id, lease)
	s.decided("join lease", id, err, slog.Int64("epoch", lease.Epoch))
	if err == nil {
		s.noteStep(ctx, id, "kubeadm join")
	}
	return lease, err
}

// removeUnfinished removes what unfinished joins left, for a node that was just granted the join lease.
//
// A late or repeated request must not remove a member that is joining at this moment. So removeUnfinished first lists
// the leftovers. A conditional write then proves that no later request was answered since. Only then it removes what
// it listed, by ids that etcd and Kubernetes never use twice.
func (s *Service) removeUnfinished(ctx context.Context, id Identity, granted Lease) (Lease, error) {
	held := Held{Node: id.Name, Run: granted.Run, Epoch: granted.Epoch}
	leftovers, err := s.leftovers(ctx, id, granted.Leftover)
	if err != nil {
		return granted, err
	}
	lease, err := update(ctx, s.Store, keyJoin, func(l *Lease, _ int64) (bool, error) {
		if err := l.holds(held); err != nil {
			return false, err
		}
		if l.Attempt != granted.Attempt {
			return false, l.refuse(CodeSuperseded, "a later request of this run was answered")
		}
		l.Renewals++
		return true, nil
	})
	if err != nil {
		return lease, err
	}
	if err := s.removeLeftovers(ctx, leftovers); err != nil {
		return lease, err
	}
	if len(granted.Leftover) == 0 {
		return lease, nil
	}
	return s.forgetLeftover(ctx, held, granted.Leftover)
}

// forgetLeftover takes nodes out of the lease's Leftover after their members were removed. Only the present holder of
// the lease may do that, because such a node may have held the lease again since.
func (s *Service) forgetLeftover(ctx context.Context, held Held, gone []string) (Lease, error) {
	return update(ctx, s.Store, keyJoin, func(l *Lease, _ int64) (bool, error) {
		if err := l.holds(held); err != nil {
			return false, err
		}
		l.Leftover = slices.DeleteFunc(slices.Clone(l.Leftover), func(name string) bool { return slices.Contains(gone, name) })
		return true, nil
	})
}

// leftoverList is what has to be removed from the cluster before a node joins.
type leftoverList struct {
	etcd []EtcdMember
	node string
	uid  string // of the Node object, empty if there is none
}

func (s *Service) leftovers(ctx context.Context, id Identity, holders []string) (leftoverList, error) {
	list := leftoverList{node: id.Name}
	members, err := s.Cluster.EtcdMembers(ctx)
	if err != nil {
		return list, clusterError(err)
	}
	for _, m := range members {
		own := m.Name == id.Name || (m.Name == "" && m.hasAddress(id.Addresses))
		// Members of other nodes are removed only if they are unfinished. A node may have joined, but not reported it
		// yet. A member without a name never started, and nobody else can be joining, because this node has the lease.
		if own || (m.unfinished() && (m.Name == "" || slices.Contains(holders, m.Name))) {
			list.etcd = append(list.etcd, m)
		}
	}
	object, err := s.Cluster.Node(ctx, id.Name)
	if err != nil {
		return list, clusterError(err)
	}
	list.uid = object.UID
	return list, nil
}

func (s *Service) removeLeftovers(ctx context.Context, list leftoverList) error {
	for _, m := range list.etcd {
		s.Log.Info("removing an unfinished etcd member", "id", m.ID, "member", m.Name, "for", list.node)
		if err := s.Cluster.RemoveEtcdMember(ctx, m.ID); err != nil {
			return clusterError(err)
		}
	}
	if list.uid == "" {
		return nil
	}
	s.Log.Info("removing the Node object of an unfinished join", "node", list.node)
	if err := s.Cluster.DeleteNode(ctx, list.node, list.uid); err != nil {
		return clusterError(err)
	}
	return nil
}

// RenewJoin notes that the holder of the join lease is alive.
func (s *Service) RenewJoin(ctx context.Context, id Identity, held Held) (Lease, error) {
	return s.renew(ctx, id, keyJoin, held)
}

// ReleaseJoin gives the join lease back.
func (s *Service) ReleaseJoin(ctx context.Context, id Identity, held Held) (Lease, error) {
	return s.release(ctx, id, keyJoin, held)
}

// Certificates writes the shared certificates to w, for the holder of the join lease. It renews the lease first. That
// is a write, so it proves that the node still holds the lease; a read may be stale.
func (s *Service) Certificates(ctx context.Context, id Identity, held Held, w io.Writer) error {
	if _, err := s.Committed(ctx); err != nil {
		return err
	}
	if _, err := s.RenewJoin(ctx, id, held); err != nil {
		return err
	}
	if err := s.checkOpen(ctx, id.Name); err != nil {
		return err
	}
	if err := s.Cluster.Certificates(ctx, w); err != nil {
		return clusterError(err)
	}
	s.decided("certificates sent", id, nil)
	return nil
}

func (s *Service) renew(ctx context.Context, id Identity, key string, held Held) (Lease, error) {
	held.Node = id.Name
	if err := s.checkControlPlane(ctx, id, nil); err != nil {
		return Lease{}, err
	}
	return update(ctx, s.Store, key, func(l *Lease, _ int64) (bool, error) { return l.Renew(held) })
}

func (s *Service) release(ctx context.Context, id Identity, key string, held Held) (Lease, error) {
	held.Node = id.Name
	if err := s.checkControlPlane(ctx, id, nil); err != nil {
		return Lease{}, err
	}
	lease, err := update(ctx, s.Store, key, func(l *Lease, _ int64) (bool, error) { return l.Release(held), nil })
	s.decided("lease given back", id, err, slog.String("lease", key), slog.Int64("epoch", held.Epoch))
	return lease, err
}

// checkControlPlane returns an error unless this is a control plane that may use the leases now. It refuses the name
// of a pool's machine, because that machine's Node object is not a leftover and must not be removed. malformed is an
// error in the request itself. It is returned only to control planes.
func (s *Service) checkControlPlane(ctx context.Context, id Identity, malformed error) error {
	if id.Role != credential.ControlPlane || id.Pool != nil {
		return Errorf(CodeForbidden, "this call is for control planes")
	}
	if malformed != nil {
		return malformed
	}
	if err := s.checkStore(ctx); err != nil {
		return err
	}
	node, _, err := load[Node](ctx, s.Store, nodePrefix+id.Name)
	switch {
	case err != nil:
		return err
	case node.Revoked:
		return Revoked(id.Name)
	case node.Pool != "":
		return Errorf(CodeForbidden, "a machine of pool %s has the name %s; `gen reopen %s` takes it out of the cluster",
			node.Pool, id.Name, id.Name)
	}
	return s.CheckAdmitted(ctx, id.Name)
}

// checkOpen returns an error if the enrolment of a node is closed, or its credential revoked.
func (s *Service) checkOpen(ctx context.Context, name string) error {
	node, _, err := load[Node](ctx, s.Store, nodePrefix+name)
	if err != nil {
		return err
	}
	node.Name = name
	return node.refused()
}

// noteStep writes down what a node does. This is only for people, so a failure is logged and the call goes on.
func (s *Service) noteStep(ctx context.Context, id Identity, step string) {
	_, err := update(ctx, s.Store, nodePrefix+id.Name, func(n *Node, _ int64) (bool, error) {
		n.Name, n.Role = id.Name, id.Role
		return true, n.Progress(step, n.Error, s.now())
	})
	if err != nil {
		s.Log.Warn("the step of a node was not noted", "node", id.Name, "step", step, "error", err)
	}
}

func (s *Service) decided(what string, id Identity, err error, attrs ...any) {
	attrs = append([]any{"node", id.Name}, attrs...)
	if err == nil {
		s.Log.Info(what, attrs...)
		return
	}
	s.Log.Info(what+" refused", append(attrs, "why", err)...)
}
