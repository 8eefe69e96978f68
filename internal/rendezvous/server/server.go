// Package server is the HTTPS API of the rendezvous. It verifies credentials, limits what a client may use, calls the
// Service, and turns its errors into HTTP statuses. It decides nothing itself.
package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/bundle"
	"muster/internal/rendezvous/limit"
)

// Limits for clients. Honest clients stay far below them.
const (
	readTimeout     = 10 * time.Second // for a whole request with its TLS handshake
	writeTimeout    = 60 * time.Second // for a whole answer; making a token may wait for the Kubernetes API
	idleTimeout     = 30 * time.Second
	maxHeader       = 8 << 10 // bytes
	maxConns        = 2048    // connections in all
	maxConnsPerHost = 64      // connections from one address
)

// shutdownTimeout is the time that running requests get to finish when the server stops.
const shutdownTimeout = 10 * time.Second

// probeTimeout is how long healthz and metrics wait for the store. It is short, because monitoring programs give up
// after a few seconds, and would not see the answer that the store is down.
const probeTimeout = 2 * time.Second

// Formation is the part of a control plane that forms the store with the others.
type Formation interface {
	// Membership says which store this control plane holds.
	Membership(ctx context.Context) (rendezvous.Membership, error)
	// Admit makes another control plane a member of the store that this one holds. It may be called again.
	Admit(ctx context.Context, a rendezvous.Admission) error
	// Confirm promises that this control plane keeps the store with this uid.
	Confirm(ctx context.Context, uid string) error
}

// Config is what a Server needs.
type Config struct {
	// Cluster is the name of the cluster. Credentials of other clusters are refused.
	Cluster   string
	Service   *rendezvous.Service
	Formation Formation
	Plane     ControlPlane
	// Scripts are for workers whose boot config has no room for them.
	Scripts bundle.Dir
	// Flannel is the path of flannel's manifest. A cluster with another CNI plugin has no such file.
	Flannel string
	// CNIImages is the path of the list of the CNI plugin's images, which exists only during the cluster's first boot.
	CNIImages string
	// Revoked reports whether a control plane is revoked. It may learn that a moment late. If it is nil, none is
	// revoked.
	Revoked func(name string) bool
	// Unadmitted reports whether Revoked is true only because the cluster was restored without that one. It may be nil.
	Unadmitted func(name string) bool
	// Certificate is this control plane's certificate.
	Certificate tls.Certificate
	// CA is the rendezvous CA, which all credentials come from.
	CA  *x509.Certificate
	Log *slog.Logger
	// Now is the clock, time.Now if nil.
	Now func() time.Time
}

// Server is the API of one control plane.
type Server struct {
	Config
	http    *http.Server
	answers answers
	limited *limit.Listener
}

// New makes a Server. It does not listen yet.
func New(cfg Config) *Server {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	s := &Server{Config: cfg}
	s.http = &http.Server{
		Handler:           s.routes(),
		ReadHeaderTimeout: readTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		ErrorLog:          log.New(debugLog{cfg.Log}, "", 0),
		TLSNextProto:      map[string]func(*http.Server, *tls.Conn, http.Handler){}, // switches HTTP/2 off
	}
	return s
}

// Serve answers connections of l until ctx ends. Running requests then have shutdownTimeout to finish.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	s.limited = &limit.Listener{Listener: l, Total: maxConns, PerHost: maxConnsPerHost}
	stopped := make(chan error, 1)
	go func() {
		<-ctx.Done()
		timeout, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
		defer cancel()
		err := s.http.Shutdown(timeout)
		if err != nil {
			err = errors.Join(err, s.http.Close())
		}
		stopped <- err
	}()
	err := s.http.Serve(tls.NewListener(s.limited, s.tlsConfig()))
	if !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return <-stopped
}

func (s *Server) tlsConfig() *tls.Config {
	authorities := x509.NewCertPool()
	authorities.AddCert(s.CA)
	return &tls.Config{
		MinVersion:   tls.VersionTLS12, // for CentOS 7's curl; identify accepts client certificates only with TLS 1.3
		Certificates: []tls.Certificate{s.Certificate},
		ClientAuth:   tls.VerifyClientCertIfGiven,
		ClientCAs:    authorities,
		Time:         func() time.Time { return rendezvous.CertificateTime(s.Now()) },
		NextProtos:   []string{"http/1.1"},
		// For TLS 1.2. Both have forward secrecy and AEAD, and every curl has the first one.
		CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384},
	}
}

// debugLog logs net/http's errors at the level debug, because anybody can cause them, for example by a failed
// handshake.
type debugLog struct{ log *slog.Logger }

func (l debugLog) Write(p []byte) (int, error) {
	l.log.Debug("http: " + string(p))
	return len(p), nil
}

var _ io.Writer = debugLog{}
