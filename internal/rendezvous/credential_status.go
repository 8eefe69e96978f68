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
	Admitted AdmittedControlPlanes `json:"admitted,omitempty"`
}

// AdmittedControlPlanes are the only control planes whose credentials count in a restored cluster: those of the restore's user-data, and
// those that the operator has reopened since. It is empty in other clusters.
//
// A backup cannot know what was revoked after it, and a certificate does not say when it was made. So a control plane
// that is added to the spec looks the same as one whose user-data has leaked.
type AdmittedControlPlanes []string

// Excludes reports whether a control plane is not admitted.
func (a AdmittedControlPlanes) Excludes(name string) bool {
	return len(a) > 0 && !slices.Contains(a, name)
}

// NewNotAdmittedError is the refusal of a control plane that Admitted lacks.
func NewNotAdmittedError(name string) *Error {
	return Errorf(CodeRevoked, "this cluster was restored without the control plane %s; `gen reopen %s` admits it", name, name)
}

// admittedRecord is the record of keyAdmitted.
type admittedRecord struct {
	ControlPlanes AdmittedControlPlanes `json:"controlPlanes"`
}

// ReadCredentialStatus reads the store. The answer may be stale.
func (s *Service) ReadCredentialStatus(ctx context.Context) (status CredentialStatus, err error) {
	if err := s.Whole(ctx); err != nil {
		return status, err
	}
	// This is read first: a restore is committed only after it has written its revocations.
	if status.Admitted, err = s.readAdmitted(ctx); err != nil {
		return status, err
	}
	if status.Nodes, err = s.RevokedNodes(ctx); err != nil {
		return status, err
	}
	pools, err := list[PoolRecord](ctx, s.Store, poolPrefix)
	for _, p := range pools {
		if p.Revoked {
			status.Pools = append(status.Pools, p.Name)
		}
	}
	return status, err
}

func (s *Service) readAdmitted(ctx context.Context) (AdmittedControlPlanes, error) {
	switch restoring, err := s.isRestoring(ctx); {
	case err != nil:
		return nil, err
	case restoring:
		return AdmittedControlPlanes(s.ControlPlanes()), nil
	}
	record, _, err := load[admittedRecord](ctx, s.Store, keyAdmitted)
	return record.ControlPlanes, err
}

// CheckAdmitted returns an error if the cluster was restored without this control plane. The answer may be stale.
func (s *Service) CheckAdmitted(ctx context.Context, name string) error {
	admitted, err := s.readAdmitted(ctx)
	if err == nil && admitted.Excludes(name) {
		return NewNotAdmittedError(name)
	}
	return err
}

// CanDiscoverStore reports whether a control plane that is not admitted may learn that the store exists. New control planes that
// hear of no store would make a cluster of their own.
func (s *Service) CanDiscoverStore(ctx context.Context, name string) bool {
	if _, err := s.Committed(ctx); err != nil {
		return false // a restore has not written its revocations yet
	}
	revoked, err := s.Revoked(ctx, name)
	return err == nil && !revoked
}

// admitControlPlane adds a name to the Admitted, and reports whether they refused it before.
func (s *Service) admitControlPlane(ctx context.Context, name string) (added bool, err error) {
	_, err = update(ctx, s.Store, keyAdmitted, func(r *admittedRecord, _ int64) (bool, error) {
		if added = r.ControlPlanes.Excludes(name); added {
			r.ControlPlanes = append(r.ControlPlanes, name)
		}
		return added, nil
	})
	if added {
		s.decided("admitted by the operator", Identity{Name: name}, err)
	}
	return added, err
}
