package server

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"muster/internal/base/version"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
	"muster/internal/secrets/credential"
)

// ControlPlane handles the requests that do not need the store. operator.ControlPlane implements it.
type ControlPlane interface {
	// Access grants or revokes a user's cluster-admin rights.
	Access(ctx context.Context, asked rendezvous.AccessRequest) (rendezvous.AccessResponse, error)
	// RemovedAccess reads which access gen apply has removed.
	RemovedAccess(ctx context.Context) (rendezvous.RemovedAccess, error)
	// Backup writes a new backup to w.
	Backup(ctx context.Context, asked rendezvous.BackupRequest, w io.Writer) error
	// Restore receives the backup that this machine is waiting for, and the backup's key. It reads at most the
	// backup's expected size.
	Restore(key credential.Secret, r io.Reader) error
	// Probe searches for a running API server of the cluster that is being restored.
	Probe(ctx context.Context, asked rendezvous.ProbeRequest) (rendezvous.ProbeResponse, error)
	// Health returns this control plane's local health report.
	Health(ctx context.Context) rendezvous.Health
	// Check runs the cluster health checks.
	Check(ctx context.Context, wanted health.CheckOptions) (health.Report, error)
}

// streamIdleTimeout is how long a backup transfer may stall. The total duration is not limited.
const streamIdleTimeout = time.Minute

func requireOperator(id rendezvous.Identity) error {
	if id.Role != credential.Operator {
		return rendezvous.Errorf(rendezvous.CodeForbidden, "this call is for the operator")
	}
	return nil
}

func (s *Server) handleAccess(r request) (any, error) {
	if err := requireOperator(r.id); err != nil {
		return nil, err
	}
	body, err := decode[rendezvous.AccessRequest](r)
	if err != nil {
		return nil, err
	}
	return s.Plane.Access(r.Context(), body)
}

func (s *Server) handleCheck(r request) (any, error) {
	if r.id.Role != credential.Operator && r.id.Role != credential.Reader {
		return nil, rendezvous.Errorf(rendezvous.CodeForbidden, "this call is for the operator and readers")
	}
	var wanted health.CheckOptions
	if text := r.URL.Query().Get("wanted"); text != "" && json.Unmarshal([]byte(text), &wanted) != nil {
		return nil, rendezvous.Errorf(rendezvous.CodeInvalid, "wanted is not the JSON object that this call takes"+rendezvous.APIDocsSuffix)
	}
	report, err := s.Plane.Check(r.Context(), wanted)
	report.Refused = s.Service.RecentRefusals()
	return health.ReportResponse{Health: &report}, err
}

func (s *Server) handleProbe(r request) (any, error) {
	if err := requireOperator(r.id); err != nil {
		return nil, err
	}
	body, err := decode[rendezvous.ProbeRequest](r)
	if err != nil {
		return nil, err
	}
	return s.Plane.Probe(r.Context(), body)
}

// streamingEndpoint returns the handler for an operator-only call that uploads or downloads a backup. h writes the
// response body, if any. An error from h becomes an error response, or aborts a response that has already started.
func (s *Server) streamingEndpoint(h func(*httpStream, request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, err := s.identify(r)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		if err := requireOperator(id); err != nil {
			s.fail(w, r, err)
			return
		}
		s.logOperatorRequest(r, id)
		both := &httpStream{w: w, r: r}
		err = h(both, request{r, id})
		switch {
		case err != nil && both.sending:
			s.Log.Warn("a call broke off", "call", r.URL.Path, "error", err)
			// Abort the connection, so that the client cannot mistake the partial response for a complete one.
			panic(http.ErrAbortHandler)
		case err != nil:
			s.fail(w, r, err)
		case both.sending:
			s.answers.count(http.StatusOK)
		default:
			s.send(w, r, http.StatusOK, nil)
		}
	})
}

func (s *Server) handleBackup(to *httpStream, r request) error {
	r.Body = http.MaxBytesReader(to.w, r.Body, rendezvous.MaxBody)
	body, err := decode[rendezvous.BackupRequest](r)
	if err != nil {
		return err
	}
	return s.Plane.Backup(r.Context(), body, to)
}

func (s *Server) handleRestore(from *httpStream, r request) error {
	key, err := base64.StdEncoding.DecodeString(r.Header.Get(rendezvous.FileKeyHeader))
	if err != nil || len(key) == 0 {
		return rendezvous.Errorf(rendezvous.CodeInvalid, "%s: the key of the backup is expected, in base64", rendezvous.FileKeyHeader)
	}
	return s.Plane.Restore(credential.NewSecret(key), from)
}

// httpStream reads a request body and writes the response. Every Read and Write extends the connection's deadlines.
type httpStream struct {
	w       http.ResponseWriter
	r       *http.Request
	sending bool
}

func (s *httpStream) Read(p []byte) (int, error) {
	connection, deadline := http.NewResponseController(s.w), time.Now().Add(streamIdleTimeout)
	if err := connection.SetReadDeadline(deadline); err != nil {
		return 0, err
	}
	// Extend the write deadline too, because the response is sent only after the whole upload is on disk.
	if err := connection.SetWriteDeadline(deadline.Add(writeTimeout)); err != nil {
		return 0, err
	}
	return s.r.Body.Read(p)
}

func (s *httpStream) Write(p []byte) (int, error) {
	if !s.sending {
		s.sending = true
		s.w.Header().Set("Cache-Control", "no-store")
		s.w.Header().Set(rendezvous.ReleaseHeader, version.Current().Version)
		s.w.Header().Set("Content-Type", "application/octet-stream")
	}
	connection := http.NewResponseController(s.w)
	if err := connection.SetWriteDeadline(time.Now().Add(streamIdleTimeout)); err != nil {
		return 0, err
	}
	n, err := s.w.Write(p)
	if err != nil {
		return n, err
	}
	return n, connection.Flush() // Flush, so that the client can distinguish a truncated response from no response.
}
