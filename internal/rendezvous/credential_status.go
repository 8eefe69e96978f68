package rendezvous

import (
	"context"
	"slices"
)

// Revocations lists the nodes and pools whose credentials are revoked.
type Revocations struct {
	Nodes []string `json:"nodes,omitempty"`
	Pools []string `json:"pools,omitempty"`
}

// CredentialStatus lists the revoked credentials, and the control planes that are admitted after a restore.
type CredentialStatus struct {
	Revocations
	Admitted AdmittedControlPlanes `json:"admitted,omitempty"`
}

// AdmittedControlPlanes is the allowlist of control planes in a restored cluster: the control planes in the restore's
// boot configs, and any that the operator has reopened since. It is empty in a cluster that was never restored.
//
// The allowlist is needed because a backup lacks later revocations, and a certificate does not show when it was
// issued. So a control plane that was added to the spec cannot be distinguished from a control plane whose boot config
// has leaked.
type AdmittedControlPlanes []string

// Excludes reports whether the allowlist is in use and lacks the named control plane.
func (a AdmittedControlPlanes) Excludes(name string) bool {
	return len(a) > 0 && !slices.Contains(a, name)
}

// NewNotAdmittedError returns the error for a control plane that is not in AdmittedControlPlanes.
func NewNotAdmittedError(name string) *Error {
	return Errorf(CodeRevoked, "this cluster was restored without the control plane %s; `gen reopen %s` admits it", name, name)
}

// admittedRecord is the store record at keyAdmitted.
type admittedRecord struct {
	ControlPlanes AdmittedControlPlanes `json:"controlPlanes"`
}

// ReadCredentialStatus reads the revocations and the admitted control planes from the store. The result may be stale.
func (s *Service) ReadCredentialStatus(ctx context.Context) (status CredentialStatus, err error) {
	if err := s.Whole(ctx); err != nil {
		return status, err
	}
	// The order matters. A restore writes its revocations before it commits, so reading the admitted control planes
	// first ensures that the revocations read below are complete.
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

// CheckAdmitted returns an error if the cluster was restored without the named control plane. The result may be stale.
func (s *Service) CheckAdmitted(ctx context.Context, name string) error {
	admitted, err := s.readAdmitted(ctx)
	if err == nil && admitted.Excludes(name) {
		return NewNotAdmittedError(name)
	}
	return err
}

// CanDiscoverStore reports whether a control plane that is not admitted may learn that the store exists. New control
// planes that find no store would create a second cluster.
func (s *Service) CanDiscoverStore(ctx context.Context, name string) bool {
	if _, err := s.Committed(ctx); err != nil {
		return false // The restore may not have written its revocations yet.
	}
	revoked, err := s.Revoked(ctx, name)
	return err == nil && !revoked
}

// admitControlPlane adds a name to the admitted control planes, and reports whether the name was excluded before.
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
