package server

import (
	"errors"
	"io/fs"

	"muster/internal/rendezvous"
)

// handleScripts sends a bundle of scripts. It has nothing of the cluster, so any credential will do, and the store is not asked.
func (s *Server) handleScripts(r request) (any, error) {
	bundle, err := s.Scripts.Get(r.PathValue("digest"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, rendezvous.Errorf(rendezvous.CodeNotFound, "this control plane does not have the scripts of that version of gen")
	}
	return bundle, err
}
