package kubeconfig

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

// Server is how kubectl reaches the API.
type Server struct {
	// Address is HOST:PORT.
	Address string
	// Name is a name in the server's certificate. It is set if the certificate does not have the host, as behind a
	// forwarded port.
	Name string
}

// everyServer is in the certificate of every API server that kubeadm makes.
const everyServer = "kubernetes"

// dialTimeout is short, because an address that this computer cannot reach mostly gives no answer at all.
const dialTimeout = 3 * time.Second

// Reach makes sure that the API of the cluster with this CA answers at an address.
func Reach(ctx context.Context, address string, ca []byte) (Server, error) {
	server := Server{Address: address}
	err := server.shake(ctx, ca)
	if errors.As(err, new(x509.HostnameError)) {
		server.Name = everyServer
		err = server.shake(ctx, ca)
	}
	return server, err
}

func (s Server) tls(ca []byte) *tls.Config {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca) // with an empty pool no server is accepted
	return &tls.Config{RootCAs: pool, ServerName: s.Name}
}

func (s Server) shake(ctx context.Context, ca []byte) error {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: s.tls(ca)}
	connection, err := dialer.DialContext(ctx, "tcp", s.Address)
	if err == nil {
		_ = connection.Close() // nothing was sent
	}
	return err
}

// rightsPatience is how long Try waits until the API server has seen a new ClusterRoleBinding.
const rightsPatience = 5 * time.Second

// Try does what kubectl would do with the entry: it reads something that only somebody with rights may read.
func (e Entry) Try(ctx context.Context) error {
	pair, err := e.Credential.TLS()
	if err != nil {
		return err
	}
	config := e.Server.tls(e.CA)
	config.Certificates = []tls.Certificate{pair}
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	for begin := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+e.Server.Address+"/api/v1/namespaces/kube-system", nil)
		if err != nil {
			return err
		}
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		_ = response.Body.Close() // only the status counts
		switch {
		case response.StatusCode == http.StatusOK:
			return nil
		case response.StatusCode != http.StatusForbidden || time.Since(begin) > rightsPatience:
			return fmt.Errorf("the API server answers %s", response.Status)
		}
	}
}
