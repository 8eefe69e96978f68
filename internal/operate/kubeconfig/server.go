package kubeconfig

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// Server holds the address and TLS server name with which kubectl reaches the API.
type Server struct {
	// Address is HOST:PORT.
	Address string
	// Name is the TLS server name. It is set only if the certificate does not include the host of Address, for example
	// behind a forwarded port.
	Name string
}

// defaultServerName is a DNS name that kubeadm puts into every API server certificate.
const defaultServerName = "kubernetes"

// dialTimeout is short, because an unreachable address usually does not respond at all.
const dialTimeout = 3 * time.Second

// ProbeServer verifies that an API server with a certificate from this CA answers at the address.
func ProbeServer(ctx context.Context, address string, ca []byte) (Server, error) {
	server := Server{Address: address}
	err := server.tryHandshake(ctx, ca)
	if errors.As(err, new(x509.HostnameError)) {
		server.Name = defaultServerName
		err = server.tryHandshake(ctx, ca)
	}
	return server, err
}

func (s Server) tlsConfig(ca []byte) *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca) // with an empty pool no server is accepted
	return &tls.Config{RootCAs: pool, ServerName: s.Name}
}

func (s Server) tryHandshake(ctx context.Context, ca []byte) error {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: s.tlsConfig(ca)}
	connection, err := dialer.DialContext(ctx, "tcp", s.Address)
	if err == nil {
		_ = connection.Close() // nothing was sent
	}
	return err
}

// rbacPropagationTimeout is how long a forbidden request is retried, because the API server may not have seen a new
// ClusterRoleBinding yet.
const rbacPropagationTimeout = 5 * time.Second

// CheckAccess verifies that the entry works, by sending an API request that requires authorization.
func (e Entry) CheckAccess(ctx context.Context) error {
	_, err := e.get(ctx, "/api/v1/namespaces/kube-system")
	return err
}

// ReadyNodes returns the last kubelet heartbeat time of each Ready Node, by Node name.
func (e Entry) ReadyNodes(ctx context.Context) (map[string]time.Time, error) {
	var nodes struct {
		Items []struct {
			Metadata struct{ Name string }
			Status   struct {
				Conditions []struct {
					Type, Status      string
					LastHeartbeatTime time.Time
				}
			}
		}
	}
	body, err := e.get(ctx, "/api/v1/nodes")
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(body, &nodes); err != nil {
		return nil, err
	}
	ready := map[string]time.Time{}
	for _, n := range nodes.Items {
		for _, c := range n.Status.Conditions {
			if c.Type == "Ready" && c.Status == "True" {
				ready[n.Metadata.Name] = c.LastHeartbeatTime
			}
		}
	}
	return ready, nil
}

// maxResponseSize is large enough for a list of several thousand Nodes.
const maxResponseSize = 64 << 20

func (e Entry) get(ctx context.Context, path string) ([]byte, error) {
	pair, err := e.Credential.TLS()
	if err != nil {
		return nil, err
	}
	config := e.Server.tlsConfig(e.CA)
	config.Certificates = []tls.Certificate{pair}
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	for begin := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+e.Server.Address+path, nil)
		if err != nil {
			return nil, err
		}
		response, err := client.Do(request)
		if err != nil {
			return nil, err
		}
		body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseSize))
		_ = response.Body.Close() // the body was only read
		switch {
		case response.StatusCode == http.StatusOK:
			return body, err
		case response.StatusCode != http.StatusForbidden || time.Since(begin) > rbacPropagationTimeout:
			return nil, fmt.Errorf("the API server answers %s", response.Status)
		}
	}
}
