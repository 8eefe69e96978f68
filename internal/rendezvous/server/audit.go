package server

import (
	"fmt"
	"net/http"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/limit"
	"muster/internal/secrets/credential"
)

// logOperatorRequest records who uses the operator's credential for more than reading the status. All people share that
// credential, so the line has the caller's IP address, and the name that the caller claims.
func (s *Server) logOperatorRequest(r *http.Request, id rendezvous.Identity) {
	if id.Role == credential.Operator && r.Method == http.MethodPost {
		s.Log.Info("request by the operator", "call", r.URL.Path, "from", limit.Host(r.RemoteAddr),
			"agent", fmt.Sprintf("%.200s", r.UserAgent()))
	}
}
