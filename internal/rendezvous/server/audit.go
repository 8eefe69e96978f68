package server

import (
	"fmt"
	"net/http"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/limit"
	"muster/internal/secrets/credential"
)

// logOperatorRequest writes an audit log line for each POST request with the operator credential. All users share that
// credential, so the line includes the caller's IP address and the unverified name in its User-Agent.
func (s *Server) logOperatorRequest(r *http.Request, id rendezvous.Identity) {
	if id.Role == credential.Operator && r.Method == http.MethodPost {
		s.Log.Info("request by the operator", "call", r.URL.Path, "from", limit.Host(r.RemoteAddr),
			"agent", fmt.Sprintf("%.200s", r.UserAgent()))
	}
}
