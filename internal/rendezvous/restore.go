package rendezvous

import (
	"context"
	"maps"
	"slices"
)

// WithoutLost removes the answers of control planes that hold the store of a cluster which a restore has replaced. Such
// a machine was given up, and somebody has switched it on again. It counts like one that does not answer.
//
// Only machines that took part in the restore know its time. Those that joined later are known by their store.
func WithoutLost(self Membership, answers map[string]Membership) {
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

// closeRestored closes the enrolment of the nodes in a cluster that a control plane has just restored, so that their
// documents stay worth nothing. The control planes of the spec stay open, because they join anew. This is done before
// the init is committed, and nobody can enrol until then.
func (s *Service) closeRestored(ctx context.Context, restorer string) error {
	if s.RestoredNodes == nil || s.knowsCommitted() {
		return nil
	}
	nodes, err := s.RestoredNodes(ctx, restorer)
	if err != nil {
		return clusterError(err)
	}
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
