// Package client calls the rendezvous from Go programs: gen, and the agent and the service on control planes. It asks
// one server after the other until one can answer. It is pure Go, must not know the store, and decides nothing.
package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	"muster/internal/base/version"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

const (
	// callTimeout limits one call to one server. It is long because making a token waits for the Kubernetes API.
	callTimeout = 30 * time.Second
	// dialTimeout is short, because a control plane that is off never answers, and another one may.
	dialTimeout = 3 * time.Second
	// maxAnswer is the largest accepted answer, in bytes. The status of several thousand nodes fits.
	maxAnswer = 32 << 20
)

// Config says where the servers are and who is asking.
type Config struct {
	// Servers are the host:port of the control planes' rendezvous, in the order in which they are asked.
	Servers []string
	// Cluster is the name of the cluster. Servers of other clusters are refused.
	Cluster string
	// CA is the rendezvous CA.
	CA *x509.Certificate
	// Certificate is that of a control plane, of the operator or of a reader.
	Certificate tls.Certificate
	// UserAgent identifies the caller in the server's log. It may be empty.
	UserAgent string
	// Accept returns an error if answers of the control plane with this name must not be used, for example because it
	// is revoked. If Accept is nil, all control planes of the cluster are accepted.
	Accept func(name string) error
	// Now is the clock, time.Now if nil.
	Now func() time.Time
	// FormatRefusal rewrites the message of each error that a server returns. It may be nil.
	FormatRefusal func(string) string
}

// Client calls the rendezvous. Its methods may be called from many goroutines; their errors are *rendezvous.Error.
type Client struct {
	servers []string
	agent   string
	http    *http.Client
	format  func(string) string

	mu    sync.Mutex
	first int // the index of the server that answered last, which is asked first
}

// New makes a Client. It opens no connection yet.
func New(cfg Config) (*Client, error) {
	if len(cfg.Servers) == 0 {
		return nil, errors.New("servers: at least one host:port of a control plane is needed")
	}
	for _, server := range cfg.Servers {
		if _, _, err := net.SplitHostPort(server); err != nil {
			return nil, fmt.Errorf("servers: %q is not a host:port", server)
		}
	}
	return &Client{servers: cfg.Servers, agent: cfg.UserAgent, format: cfg.FormatRefusal, http: &http.Client{
		Timeout: callTimeout,
		Transport: &http.Transport{
			DialContext:           (&net.Dialer{Timeout: dialTimeout}).DialContext,
			TLSClientConfig:       cfg.tls(),
			TLSHandshakeTimeout:   dialTimeout,
			ResponseHeaderTimeout: callTimeout,
			MaxIdleConnsPerHost:   2,
			IdleConnTimeout:       20 * time.Second, // shorter than the server's, so that the server never closes a connection in use
		},
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return errors.New("the server answers with a redirect, which no rendezvous does")
		},
	}}, nil
}

// tls accepts every server that proves to be a control plane of this cluster. It does not compare the address, because
// addresses change, and the name in the certificate does not.
func (cfg Config) tls() *tls.Config {
	now := cfg.Now
	if now == nil {
		now = time.Now
	}
	pool := x509.NewCertPool()
	pool.AddCert(cfg.CA)
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{cfg.Certificate},
		// VerifyConnection verifies the chain instead. It checks the role in the certificate, not the host name.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{
				Roots: pool, CurrentTime: rendezvous.CertificateTime(now()), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
			})
			if err != nil {
				return fmt.Errorf("the server's certificate is not from the rendezvous CA of cluster %s: %w", cfg.Cluster, err)
			}
			id, err := credential.FromCertificate(state.PeerCertificates[0], cfg.Cluster)
			if err != nil {
				return err
			}
			if id.Role != credential.ControlPlane {
				return fmt.Errorf("the server has the certificate of %s %s, which is not a control plane", id.Role, id.Name)
			}
			if cfg.Accept == nil {
				return nil
			}
			return cfg.Accept(id.Name)
		},
	}
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// call asks one server after the other. It goes on to the next one only if an error says that this server cannot
// answer now.
func (c *Client) call(ctx context.Context, method, path string, body any) ([]byte, error) {
	var data []byte
	if body != nil {
		var err error
		if data, err = json.Marshal(body); err != nil {
			return nil, rendezvous.Errorf(rendezvous.CodeInternal, "the request cannot be encoded: %w", err)
		}
	}
	c.mu.Lock()
	first := c.first
	c.mu.Unlock()
	var last error
	for i := range c.servers {
		at := (first + i) % len(c.servers)
		answer, err := c.ask(ctx, method, c.servers[at], path, data)
		if code := rendezvous.CodeOf(err); err == nil || (code != rendezvous.CodeUnavailable && code != rendezvous.CodeInternal) {
			c.mu.Lock()
			c.first = at
			c.mu.Unlock()
			return answer, err
		}
		if last == nil || better(err, last) {
			last = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	return nil, last
}

// better reports whether err is an answer of a server, and than a failed connection.
func better(err, than error) bool {
	var a, b *rendezvous.Error
	return errors.As(err, &a) && errors.As(than, &b) && a.Unwrap() == nil && b.Unwrap() != nil
}

func (c *Client) ask(ctx context.Context, method, server, path string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "https://"+server+path, bytes.NewReader(body))
	if err != nil {
		return nil, rendezvous.Errorf(rendezvous.CodeInternal, "the request cannot be made: %w", err)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", c.agent)
	response, err := c.http.Do(request)
	if err != nil {
		return nil, unreached(server, err)
	}
	defer func() { _ = response.Body.Close() }() // it is read to its end, so an error of Close means nothing
	data, err := read(server, response)
	if refusal, ok := errors.AsType[*rendezvous.Error](err); ok && c.format != nil {
		refusal.Message = c.format(refusal.Message)
	}
	return data, err
}

// read returns the body of an answer, or the error in it.
func read(server string, response *http.Response) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	switch {
	case err != nil:
		return nil, unreached(server, err)
	case len(data) > maxAnswer:
		return nil, rendezvous.Errorf(rendezvous.CodeInternal, "%s answers with more than %d bytes", server, maxAnswer)
	case response.StatusCode == http.StatusOK:
		return data, nil
	}
	var e rendezvous.Error
	if json.Unmarshal(data, &e) != nil || e.Code == "" {
		return nil, rendezvous.Errorf(rendezvous.CodeUnavailable, "%s answers with status %d and no error of the rendezvous",
			server, response.StatusCode)
	}
	e.AddVersionSkewHint(server, response.Header.Get(rendezvous.ReleaseHeader), version.Current().Version)
	return nil, &e
}

func unreached(server string, err error) error {
	// The error begins with the method and the URL. They are cut off, because the message names the server.
	text := strings.TrimSpace(err.Error())
	if _, cause, found := strings.CutLast(text, `": `); found {
		text = cause
	}
	// One cause has one text, so that gen status -wait does not print each try. The port at this end is another one each time.
	var network *net.OpError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		text = "it closes the connection without an answer"
	case errors.As(err, &network) && network.Source != nil:
		text = network.Err.Error()
	}
	return rendezvous.Caused(rendezvous.CodeUnavailable, err, "%s cannot be reached: %s", server, text)
}

func post[T any](ctx context.Context, c *Client, path string, body any) (T, error) {
	var value T
	data, err := c.call(ctx, http.MethodPost, path, body)
	if err != nil {
		return value, err
	}
	return decode[T](data)
}

func get[T any](ctx context.Context, c *Client, path string) (T, error) {
	var value T
	data, err := c.call(ctx, http.MethodGet, path, nil)
	if err != nil {
		return value, err
	}
	return decode[T](data)
}

func decode[T any](data []byte) (T, error) {
	var value T
	if err := json.Unmarshal(data, &value); err != nil {
		return value, rendezvous.Errorf(rendezvous.CodeInternal, "the answer cannot be read: %w", err)
	}
	return value, nil
}
