package server

import (
	"io"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// handleRemovedAccess tells a new machine which access of its boot config gen apply has removed. It does not use the
// store, so it also answers a machine that may not join.
func (s *Server) handleRemovedAccess(r request) (any, error) {
	if r.id.Role != credential.Worker && r.id.Role != credential.ControlPlane {
		return nil, rendezvous.Errorf(rendezvous.CodeForbidden, "this call is for machines")
	}
	list, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, rendezvous.Errorf(rendezvous.CodeInvalid, "the list cannot be read: %v", err)
	}
	removed, err := s.Plane.RemovedAccess(r.Context())
	if err != nil {
		return nil, err
	}
	return removed.Filter(r.id, string(list)), nil
}
