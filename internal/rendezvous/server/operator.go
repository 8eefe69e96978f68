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

// ControlPlane is what a control plane does without the store. Package operator has the real one.
type ControlPlane interface {
	// Access gives a person the rights of an administrator, or ends them.
	Access(ctx context.Context, asked rendezvous.AccessRequest) (rendezvous.AccessResponse, error)
	// Backup writes a new backup.
	Backup(ctx context.Context, asked rendezvous.BackupRequest, w io.Writer) error
	// Restore takes the backup that this machine waits for, and its key. It reads no more than that backup has.
	Restore(key credential.Secret, r io.Reader) error
	// Probe looks for the API of the cluster whose backup this machine waits for.
	Probe(ctx context.Context, asked rendezvous.ProbeRequest) (rendezvous.ProbeResponse, error)
	// Health returns what this machine sees by itself.
	Health(ctx context.Context) rendezvous.Health
	// Check says whether the cluster works.
	Check(ctx context.Context, wanted health.CheckOptions) (health.Report, error)
}

// streamIdleTimeout is how long a backup may make no progress on its way. The whole one may take as long as it needs.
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

// streamingEndpoint is endpoint for the operator's calls whose body or answer is a backup. h answers by itself, unless it fails.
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
			panic(http.ErrAbortHandler) // cuts the connection, so that the client cannot take this for the end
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

// httpStream reads a request's body and writes its answer, with deadlines that move with the data.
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
	// The answer comes after the last byte, and after the disk has taken all of them.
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
	return n, connection.Flush() // so that the client can tell an answer that broke off from none
}
