package server

import (
	"errors"
	"io/fs"

	"muster/internal/rendezvous"
)

// handleScripts serves a script bundle by its digest. A bundle has no cluster-specific data, so any valid credential
// is accepted, and the store is not used.
func (s *Server) handleScripts(r request) (any, error) {
	bundle, err := s.Scripts.Get(r.PathValue("digest"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, rendezvous.Errorf(rendezvous.CodeNotFound, "this control plane does not have the scripts of that version of gen")
	}
	return bundle, err
}
