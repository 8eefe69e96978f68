package kubeapi

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/net/http/httpproxy"
	"golang.org/x/net/proxy"
)

const (
	dialTimeout      = 3 * time.Second
	handshakeTimeout = 10 * time.Second
)

// route is an API server's address, and the proxy through which to reach it. proxy is nil for a direct connection.
type route struct {
	server string
	proxy  *url.URL
}

// routes returns the routes in the order in which they are tried. Unless the kubeconfig sets a proxy, each server is
// tried directly first, and then through the proxy from HTTPS_PROXY and NO_PROXY. On many computers, that proxy only
// reaches the internet.
func (a *ClientConfig) routes() (all []route) {
	fromEnvironment := httpproxy.FromEnvironment().ProxyFunc()
	for _, server := range a.Servers {
		all = append(all, route{server, a.Proxy})
		other, err := fromEnvironment(&url.URL{Scheme: "https", Host: server})
		if a.Proxy == nil && err == nil && other != nil {
			all = append(all, route{server, other})
		}
	}
	return all
}

func (a *ClientConfig) routeAt(routeIndex int64) route {
	all := a.routes()
	return all[routeIndex%int64(len(all))]
}

// dial opens a TCP connection to the API server, directly or through the proxy. It does not start TLS with the server.
func (r route) dial(ctx context.Context) (net.Conn, error) {
	direct := &net.Dialer{Timeout: dialTimeout}
	if r.proxy == nil {
		return direct.DialContext(ctx, "tcp", r.server)
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	through := r.dialHTTPProxy
	if r.proxy.Scheme != "http" && r.proxy.Scheme != "https" {
		through = r.dialSOCKSProxy
	}
	connection, err := through(ctx, direct)
	if err != nil {
		return nil, fmt.Errorf("%s through the proxy %s: %w", r.server, r.proxy.Host, err)
	}
	return connection, nil
}

func (r route) dialSOCKSProxy(ctx context.Context, direct *net.Dialer) (net.Conn, error) {
	dialer, err := proxy.FromURL(r.proxy, direct)
	if err != nil {
		return nil, err
	}
	return dialer.(proxy.ContextDialer).DialContext(ctx, "tcp", r.server)
}

// dialHTTPProxy opens a CONNECT tunnel through an HTTP or HTTPS proxy. net/http does not expose its own tunnels, and
// Exec needs a raw connection for its WebSocket.
func (r route) dialHTTPProxy(ctx context.Context, direct *net.Dialer) (net.Conn, error) {
	dial, port := direct.DialContext, "80"
	if r.proxy.Scheme == "https" {
		dial = (&tls.Dialer{NetDialer: direct}).DialContext
		port = "443"
	}
	connection, err := dial(ctx, "tcp", net.JoinHostPort(r.proxy.Hostname(), cmp.Or(r.proxy.Port(), port)))
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = connection.Close() })() // interrupts the wait for the proxy's response
	if err := r.sendConnectRequest(connection); err != nil {
		_ = connection.Close() // the first error is more useful
		return nil, err
	}
	return connection, nil
}

func (r route) sendConnectRequest(connection net.Conn) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: r.server}, Host: r.server, Header: http.Header{}}
	if user := r.proxy.User; user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(connection); err != nil {
		return err
	}
	// The buffer loses no data, because a TLS server never sends first.
	response, err := http.ReadResponse(bufio.NewReader(connection), request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("it answers %s", response.Status)
	}
	return nil
}

// ReachableServers returns the API servers that accept a connection from this computer.
func (c *Client) ReachableServers(ctx context.Context) (servers []string) {
	for _, r := range c.access.Load().routes() {
		if len(servers) > 0 && servers[len(servers)-1] == r.server {
			continue
		}
		if connection, err := r.dial(ctx); err == nil {
			_ = connection.Close() // nothing was sent
			servers = append(servers, r.server)
		}
	}
	return servers
}
