package rendezvous

import (
	"context"
	"slices"
)

// Revocations has the names of the nodes and pools whose credentials are revoked.
type Revocations struct {
	Nodes []string `json:"nodes,omitempty"`
	Pools []string `json:"pools,omitempty"`
}

// CredentialStatus says whose credentials count.
type CredentialStatus struct {
	Revocations
	Admitted Admitted `json:"admitted,omitempty"`
}

// Admitted are the only control planes whose credentials count in a restored cluster: those of the restore's user-data, and
// those that the operator has reopened since. It is empty in other clusters.
//
// A backup cannot know what was revoked after it, and a certificate does not say when it was made. So a control plane
// that is added to the spec looks the same as one whose user-data has leaked.
type Admitted []string

// Refuses reports whether a control plane is not admitted.
func (a Admitted) Refuses(name string) bool { return len(a) > 0 && !slices.Contains(a, name) }

// NotAdmitted is the refusal of a control plane that Admitted lacks.
func NotAdmitted(name string) *Error {
	return Errorf(CodeRevoked, "this cluster was restored without the control plane %s; `gen reopen %s` admits it", name, name)
}

// admittedRecord is the record of keyAdmitted.
type admittedRecord struct {
	ControlPlanes Admitted `json:"controlPlanes"`
}

// Standing reads the store. The answer may be stale.
func (s *Service) Standing(ctx context.Context) (standing CredentialStatus, err error) {
	if err := s.Whole(ctx); err != nil {
		return standing, err
	}
	// This is read first: a restore is committed only after it has written its revocations.
	if standing.Admitted, err = s.admitted(ctx); err != nil {
		return standing, err
	}
	if standing.Nodes, err = s.RevokedNodes(ctx); err != nil {
		return standing, err
	}
	pools, err := list[PoolRecord](ctx, s.Store, poolPrefix)
	for _, p := range pools {
		if p.Revoked {
			standing.Pools = append(standing.Pools, p.Name)
		}
	}
	return standing, err
}

func (s *Service) admitted(ctx context.Context) (Admitted, error) {
	switch restoring, err := s.restoring(ctx); {
	case err != nil:
		return nil, err
	case restoring:
		return Admitted(s.ControlPlanes()), nil
	}
	record, _, err := load[admittedRecord](ctx, s.Store, keyAdmitted)
	return record.ControlPlanes, err
}

// CheckAdmitted returns an error if the cluster was restored without this control plane. The answer may be stale.
func (s *Service) CheckAdmitted(ctx context.Context, name string) error {
	admitted, err := s.admitted(ctx)
	if err == nil && admitted.Refuses(name) {
		return NotAdmitted(name)
	}
	return err
}

// MayLook reports whether a control plane that is not admitted may learn that the store exists. New control planes that
// hear of no store would make a cluster of their own.
func (s *Service) MayLook(ctx context.Context, name string) bool {
	if _, err := s.Committed(ctx); err != nil {
		return false // a restore has not written its revocations yet
	}
	revoked, err := s.Revoked(ctx, name)
	return err == nil && !revoked
}

// admit adds a name to the Admitted, and reports whether they refused it before.
func (s *Service) admit(ctx context.Context, name string) (added bool, err error) {
	_, err = update(ctx, s.Store, keyAdmitted, func(r *admittedRecord, _ int64) (bool, error) {
		if added = r.ControlPlanes.Refuses(name); added {
			r.ControlPlanes = append(r.ControlPlanes, name)
		}
		return added, nil
	})
	if added {
		s.decided("admitted by the operator", Identity{Name: name}, err)
	}
	return added, err
}
