package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path"
	"strconv"
	"strings"

	"muster/internal/base/version"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/limit"
	"muster/internal/secrets/credential"
)

// request is one authenticated request.
type request struct {
	*http.Request
	id rendezvous.Identity
}

// handler returns the answer. A []byte is sent as it is, nil as {}, and everything else as JSON.
type handler func(r request) (any, error)

// handlers returns the whole API, by route. docs/reference/rendezvous-api.md has a curl line for each call.
func (s *Server) handlers() map[string]http.Handler {
	all := map[string]http.Handler{}
	handle := func(pattern string, h handler) { all[pattern] = s.endpoint(h, false) }
	local := func(pattern string, h handler) { all[pattern] = s.endpoint(h, true) }

	local("GET /healthz", s.healthz)
	local("GET /metrics", s.metrics)
	handle("GET /v1/status", s.status)
	handle("GET /v1/scripts/{digest}", s.handleScripts)
	handle("POST /v1/images", s.handleImages)
	handle("POST /v1/removed-access", s.handleRemovedAccess)
	handle("POST /v1/enrol", s.enrol)
	handle("POST /v1/progress", s.progress)
	handle("POST /v1/done", s.done)
	handle("POST /v1/leases/init/acquire", lease(s.Service.AcquireInit))
	handle("POST /v1/leases/init/renew", lease(s.Service.RenewInit))
	handle("POST /v1/leases/init/commit", lease(s.Service.CommitInit))
	handle("POST /v1/leases/init/release", lease(s.Service.ReleaseInit))
	handle("POST /v1/leases/join/acquire", lease(s.Service.AcquireJoin))
	handle("POST /v1/leases/join/renew", lease(s.Service.RenewJoin))
	handle("POST /v1/leases/join/release", lease(s.Service.ReleaseJoin))
	handle("POST /v1/certificates", s.certificates)
	handle("GET /v1/encryption", s.encryption)
	handle("POST /v1/operator/reopen", s.reopen)
	handle("POST /v1/operator/revoke", s.revoke)
	handle("POST /v1/operator/access", s.handleAccess)
	handle("POST /v1/operator/probe", s.handleProbe)
	all["POST /v1/operator/backup"] = s.streamingEndpoint(s.handleBackup)
	all["POST /v1/operator/restore"] = s.streamingEndpoint(s.handleRestore)
	handle("GET /v1/membership", s.membership)
	handle("POST /v1/membership/admit", s.admit)
	handle("POST /v1/membership/confirm", s.confirm)
	return all
}

func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	for pattern, h := range s.handlers() {
		mux.Handle(pattern, h)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		s.fail(w, r, rendezvous.NewUnknownCallError())
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// ServeMux would answer such a path with a redirect, and the client might send its credential once more.
		if r.URL.RawPath != "" || path.Clean(r.URL.Path) != r.URL.Path || strings.Contains(r.URL.Path, "\\") {
			s.fail(w, r, rendezvous.NewUnknownCallError())
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// endpoint authenticates the client, limits the size of the body, calls h and sends the answer. If local is set, a
// client on this machine needs no credential.
func (s *Server) endpoint(h handler, local bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, err := s.identify(r)
		if local && fromHere(r) {
			err = nil
		}
		if err != nil {
			s.fail(w, r, err)
			return
		}
		s.logOperatorRequest(r, id)
		r.Body = http.MaxBytesReader(w, r.Body, rendezvous.MaxBody)
		value, err := h(request{r, id})
		if err != nil {
			s.fail(w, r, err)
			return
		}
		s.send(w, r, http.StatusOK, value)
	})
}

// identify returns the identity of the client certificate or of the bearer token.
func (s *Server) identify(r *http.Request) (rendezvous.Identity, error) {
	bearer := r.Header.Values("Authorization")
	certs := r.TLS.PeerCertificates
	switch {
	case len(certs) > 0 && len(bearer) > 0, len(bearer) > 1:
		return rendezvous.Identity{}, rendezvous.Errorf(rendezvous.CodeUnauthenticated,
			"one credential is expected: a client certificate or one bearer token")
	case len(certs) > 0 && r.TLS.Version < tls.VersionTLS13:
		return rendezvous.Identity{}, rendezvous.Errorf(rendezvous.CodeUnauthenticated,
			"client certificates are accepted only with TLS 1.3")
	case len(certs) > 0:
		return s.certified(r, certs[0])
	case len(bearer) == 0:
		return rendezvous.Identity{}, rendezvous.Errorf(rendezvous.CodeUnauthenticated,
			"no credential: a client certificate or a bearer token is needed")
	}
	token, ok := strings.CutPrefix(bearer[0], "Bearer ")
	if !ok {
		return rendezvous.Identity{}, rendezvous.Errorf(rendezvous.CodeUnauthenticated,
			"authorization: send one header Authorization: Bearer GRANT")
	}
	id, err := credential.VerifyGrant(s.CA, s.Cluster, token)
	if err != nil {
		return id, rendezvous.Errorf(rendezvous.CodeUnauthenticated, "%v", err)
	}
	if labels := r.Header.Get(credential.LabelsHeader); labels != "" {
		if id.Labels, err = credential.VerifyLabels(s.CA, id, labels); err != nil {
			return id, rendezvous.Errorf(rendezvous.CodeUnauthenticated, "%v", err)
		}
	}
	id.Addresses = from(r)
	return id, nil
}

// from returns the address that a request came from.
func from(r *http.Request) []netip.Addr {
	address, err := netip.ParseAddr(limit.Host(r.RemoteAddr))
	if err != nil {
		return nil
	}
	return []netip.Addr{address.Unmap()}
}

// certified returns the identity of a certificate that crypto/tls has verified. For a control plane it adds the
// address that the request came from.
func (s *Server) certified(r *http.Request, certificate *x509.Certificate) (rendezvous.Identity, error) {
	id, err := credential.FromCertificate(certificate, s.Cluster)
	if err != nil {
		return id, rendezvous.Errorf(rendezvous.CodeUnauthenticated, "%v", err)
	}
	if id.Role != credential.ControlPlane {
		return id, nil
	}
	id.Addresses = append(id.Addresses, from(r)...)
	switch {
	case s.Revoked == nil || !s.Revoked(id.Name):
		return id, nil
	case s.Unadmitted == nil || !s.Unadmitted(id.Name):
		return id, rendezvous.Revoked(id.Name)
	case r.URL.Path == "/v1/membership" && s.Service.CanDiscoverStore(r.Context(), id.Name):
		return id, nil
	}
	return id, rendezvous.NewNotAdmittedError(id.Name)
}

func fromHere(r *http.Request) bool {
	ip := net.ParseIP(limit.Host(r.RemoteAddr))
	return ip != nil && ip.IsLoopback()
}

// decodeOnly reads a JSON value that nothing follows.
func decodeOnly(body io.Reader, value any) error {
	d := json.NewDecoder(body)
	if err := d.Decode(value); err != nil {
		return err
	}
	if _, more := d.Token(); more != io.EOF {
		return errors.New("there is more text after the object")
	}
	return nil
}

// decode reads one JSON object. It ignores unknown keys, because later releases may send more of them.
func decode[T any](r request) (T, error) {
	var value T
	err := decodeOnly(r.Body, &value)
	var large *http.MaxBytesError
	switch {
	case errors.As(err, &large):
		return value, rendezvous.Errorf(rendezvous.CodeTooLarge, "the body is larger than %d bytes", rendezvous.MaxBody)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return value, rendezvous.Errorf(rendezvous.CodeTooSlow, "the request took longer than %s: send it again", readTimeout)
	case err != nil:
		// The decoder's error is left out, because it quotes the body, which may contain a secret.
		return value, rendezvous.Errorf(rendezvous.CodeInvalid,
			"the body is not the JSON object that this call takes"+rendezvous.APIDocsSuffix)
	}
	return value, nil
}

func lease[T any](call func(context.Context, rendezvous.Identity, T) (rendezvous.Lease, error)) handler {
	return func(r request) (any, error) {
		body, err := decode[T](r)
		if err != nil {
			return nil, err
		}
		return call(r.Context(), r.id, body)
	}
}

func (s *Server) enrol(r request) (any, error) {
	body, err := decode[rendezvous.Enrolment](r)
	if err != nil {
		return nil, err
	}
	return s.Service.Enrol(r.Context(), r.id, body.Claim, body.Held)
}

func (s *Server) progress(r request) (any, error) {
	body, err := decode[rendezvous.Report](r)
	if err != nil {
		return nil, err
	}
	return nil, s.Service.Progress(r.Context(), r.id, body)
}

func (s *Server) done(r request) (any, error) {
	body, err := decode[rendezvous.Claim](r)
	if err != nil {
		return nil, err
	}
	return nil, s.Service.Done(r.Context(), r.id, body)
}

// certificates collects the whole stream before it answers, so that an error cannot look like the end of the stream.
func (s *Server) certificates(r request) (any, error) {
	body, err := decode[rendezvous.Held](r)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = s.Service.Certificates(r.Context(), r.id, body, &b)
	return b.Bytes(), err
}

func (s *Server) encryption(r request) (any, error) { return s.Service.Encryption(r.Context(), r.id) }

func (s *Server) reopen(r request) (any, error) {
	node := func(ctx context.Context, id rendezvous.Identity, asked rendezvous.OperatorRequest) error {
		return s.Service.Reopen(ctx, id, asked.Node, asked.Force)
	}
	return nil, operate(r, node, s.Service.ReopenPool)
}

func (s *Server) revoke(r request) (any, error) {
	node := func(ctx context.Context, id rendezvous.Identity, asked rendezvous.OperatorRequest) error {
		return s.Service.RevokeNode(ctx, id, asked.Node)
	}
	return nil, operate(r, node, s.Service.RevokePool)
}

// operate calls node or pool, whichever the request names.
func operate(r request, node func(context.Context, rendezvous.Identity, rendezvous.OperatorRequest) error,
	pool func(context.Context, rendezvous.Identity, string) error) error {
	body, err := decode[rendezvous.OperatorRequest](r)
	switch {
	case err != nil:
		return err
	case (body.Node == "") == (body.Pool == ""):
		return rendezvous.Errorf(rendezvous.CodeInvalid, "node or pool: exactly one of the two is expected")
	case body.Pool != "":
		return pool(r.Context(), r.id, body.Pool)
	}
	return node(r.Context(), r.id, body)
}

func (s *Server) status(r request) (any, error) {
	if r.id.Role == credential.Worker {
		return nil, rendezvous.Errorf(rendezvous.CodeForbidden, "this call is for control planes and the operator")
	}
	switch r.URL.Query().Get("of") {
	case "machine":
		return rendezvous.HealthResponse{Machine: new(s.Plane.Health(r.Context()))}, nil
	case "cluster":
		return s.handleCheck(r)
	case "nodes":
		marks, err := s.Service.ReadNodeMarks(r.Context())
		return rendezvous.MarksResponse{Marks: marks}, err
	}
	return s.Service.Status(r.Context())
}

func (s *Server) membership(r request) (any, error) {
	if err := s.peer(r); err != nil {
		return nil, err
	}
	return s.Formation.Membership(r.Context())
}

func (s *Server) admit(r request) (any, error) {
	if err := s.peer(r); err != nil {
		return nil, err
	}
	body, err := decode[rendezvous.Admission](r)
	if err != nil {
		return nil, err
	}
	body.Node = r.id.Name
	return nil, s.Formation.Admit(r.Context(), body)
}

func (s *Server) confirm(r request) (any, error) {
	if err := s.peer(r); err != nil {
		return nil, err
	}
	body, err := decode[rendezvous.Confirmation](r)
	if err != nil {
		return nil, err
	}
	return nil, s.Formation.Confirm(r.Context(), body.UID)
}

func (s *Server) peer(r request) error {
	if r.id.Role != credential.ControlPlane {
		return rendezvous.Errorf(rendezvous.CodeForbidden, "this call is for control planes")
	}
	return nil
}

// statuses has the HTTP status of each code.
var statuses = map[rendezvous.Code]int{
	rendezvous.CodeInvalid:         http.StatusBadRequest,
	rendezvous.CodeUnauthenticated: http.StatusUnauthorized,
	rendezvous.CodeForbidden:       http.StatusForbidden,
	rendezvous.CodeRevoked:         http.StatusForbidden,
	rendezvous.CodeNotFound:        http.StatusNotFound,
	rendezvous.CodeHeld:            http.StatusConflict,
	rendezvous.CodeSuperseded:      http.StatusConflict,
	rendezvous.CodeCommitted:       http.StatusConflict,
	rendezvous.CodeConflict:        http.StatusConflict,
	rendezvous.CodeClosed:          http.StatusGone,
	rendezvous.CodeTooLarge:        http.StatusRequestEntityTooLarge,
	rendezvous.CodeTooSlow:         http.StatusRequestTimeout,
	rendezvous.CodeInternal:        http.StatusInternalServerError,
	rendezvous.CodeWaiting:         http.StatusServiceUnavailable,
	rendezvous.CodeUnavailable:     http.StatusServiceUnavailable,
}

func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	var e *rendezvous.Error
	if !errors.As(err, &e) {
		e = rendezvous.Errorf(rendezvous.CodeInternal, "the rendezvous failed; its log says more")
		s.Log.Error("a call failed", "call", r.URL.Path, "error", err)
	} else if cause := errors.Unwrap(e); cause != nil && !errors.Is(cause, rendezvous.ErrNoCluster) {
		// ErrNoCluster is not logged, because it is normal while this machine waits to join.
		s.Log.Warn("a call failed", "call", r.URL.Path, "code", e.Code, "error", cause)
	}
	status, ok := statuses[e.Code]
	if !ok {
		status = http.StatusInternalServerError
	}
	if e.RetryAfter > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(e.RetryAfter))
	}
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	s.send(w, r, status, e)
}

func (s *Server) send(w http.ResponseWriter, r *http.Request, status int, value any) {
	s.answers.count(status)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set(rendezvous.ReleaseHeader, version.Current().Version)
	w.Header().Set("Content-Type", "application/json")
	data, raw := value.([]byte)
	switch {
	case value == nil:
		data = []byte("{}\n")
	case raw:
		w.Header().Set("Content-Type", "application/octet-stream")
	default:
		var err error
		if data, err = json.Marshal(value); err != nil {
			s.Log.Error("an answer could not be encoded", "call", r.URL.Path, "error", err)
			status, data = http.StatusInternalServerError, []byte(`{"code":"internal"}`)
		}
		data = append(data, '\n')
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(data)))
	w.WriteHeader(status)
	if _, err := w.Write(data); err != nil {
		s.Log.Debug("an answer could not be sent", "call", r.URL.Path, "error", err)
	}
}

func (s *Server) healthz(r request) (any, error) {
	ctx, cancel := context.WithTimeout(r.Context(), probeTimeout)
	defer cancel()
	if _, err := s.Service.Formed(ctx); err != nil {
		return nil, err
	}
	return []byte("ok\n"), nil
}
