package rendezvous

import (
	"context"
	"maps"
	"slices"

	"muster/internal/secrets/credential"
)

// DropPreRestoreMembers deletes from answers the control planes that hold the store of a cluster that a restore has
// replaced. Such a machine was considered lost and then powered on again. It is treated as if it did not respond.
//
// Only the machines that took part in a restore know the restore's time. Machines that joined later are recognized by
// their store's UID.
func DropPreRestoreMembers(self Membership, answers map[string]Membership) {
	var latest int64
	if !self.InCluster {
		latest = self.Restored
	}
	all := append(slices.Collect(maps.Values(answers)), self)
	for _, a := range all {
		if a.Holds {
			latest = max(latest, a.Restored)
		}
	}
	maps.DeleteFunc(answers, func(_ string, a Membership) bool {
		return a.Holds && !slices.ContainsFunc(all, func(b Membership) bool { return b.UID == a.UID && b.Restored >= latest })
	})
}

// isRestoring reports whether this machine booted for a restore, and the restore's kubeadm init is not committed yet.
func (s *Service) isRestoring(ctx context.Context) (bool, error) {
	if s.RestoredNodes == nil || s.knowsCommitted() {
		return false, nil
	}
	_, err := s.Committed(ctx)
	if CodeOf(err) == CodeWaiting {
		return true, nil
	}
	return false, err
}

// wasRestored reports whether the cluster was restored from a backup.
func (s *Service) wasRestored(ctx context.Context) (bool, error) {
	_, version, err := load[admittedRecord](ctx, s.Store, keyAdmitted)
	return version != 0, err
}

// lockDownRestoredCluster closes the enrolments of the restored nodes, applies the backup's revocations, and records
// the admitted control planes. It runs before kubeadm init is committed, and no machine can enrol until that commit.
func (s *Service) lockDownRestoredCluster(ctx context.Context, restorer string) error {
	if restoring, err := s.isRestoring(ctx); !restoring {
		return err
	}
	nodes, err := s.RestoredNodes(ctx, restorer)
	if err != nil {
		return clusterError(err)
	}
	revoked, err := s.RestoredRevocations()
	if err != nil {
		return err
	}
	if err := s.closeRestoredEnrolments(ctx, nodes); err != nil {
		return err
	}
	if err := s.applyRevocations(ctx, revoked); err != nil {
		return err
	}
	_, err = update(ctx, s.Store, keyAdmitted, func(r *admittedRecord, version int64) (bool, error) {
		r.ControlPlanes = AdmittedControlPlanes(s.ControlPlanes())
		return version == 0, nil
	})
	return err
}

func (s *Service) applyRevocations(ctx context.Context, revoked Revocations) error {
	for _, name := range revoked.Nodes {
		if _, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
			write := !n.Revoked
			n.Name = name
			n.Revoke(s.now())
			return write, nil
		}); err != nil {
			return err
		}
	}
	for _, name := range revoked.Pools {
		if _, err := update(ctx, s.Store, poolPrefix+name, func(p *PoolRecord, _ int64) (bool, error) {
			write := !p.Revoked
			p.Name, p.Revoked = name, true
			return write, nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// closeRestoredEnrolments closes the enrolment of each restored node, so that its boot config cannot be used to join
// again. The spec's control planes stay open, because they must rejoin.
func (s *Service) closeRestoredEnrolments(ctx context.Context, nodes map[string]Role) error {
	for name, role := range nodes {
		if slices.Contains(s.ControlPlanes(), name) {
			continue
		}
		if _, err := update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
			if n.Closed || n.Revoked {
				return false, nil
			}
			n.Name, n.Role = name, role
			n.Close(s.now())
			return true, nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// closeIfJoinedSinceBackup closes the enrolment of a worker whose kubelet runs in a restored cluster, although the
// store has no enrolment for the worker. Such a worker joined after the backup, so lockDownRestoredCluster did not see
// its Node.
func (s *Service) closeIfJoinedSinceBackup(ctx context.Context, name string, object NodeObject) error {
	if object.BootID == "" || slices.Contains(s.ControlPlanes(), name) {
		return nil
	}
	restored, err := s.wasRestored(ctx)
	if err != nil || !restored {
		return err
	}
	_, err = update(ctx, s.Store, nodePrefix+name, func(n *Node, _ int64) (bool, error) {
		if n.Machine != "" || n.Reopened > 0 || n.Closed || n.Revoked {
			return false, nil
		}
		n.Name = name
		n.Role = credential.Worker
		n.Close(s.now())
		return true, nil
	})
	return err
}
