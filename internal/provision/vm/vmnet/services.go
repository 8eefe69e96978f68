package vmnet

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/inetaf/tcpproxy"
	"gvisor.dev/gvisor/pkg/tcpip/adapters/gonet"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
)

// FileServerPort is the port of the gateway's HTTP file server.
const FileServerPort = 7445

// Loopback is the only host IP address on which forwarded ports listen.
var Loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Timeouts for connecting to a guest. All targets are first tried with the short timeout, so that a powered-off guest
// does not delay a client that another guest could serve.
const (
	shortDialTimeout = 500 * time.Millisecond
	longDialTimeout  = 5 * time.Second
)

func (n *Network) listenUDP(at netip.AddrPort) (*gonet.UDPConn, error) {
	address := toFullAddress(at)
	return gonet.DialUDP(n.stack, &address, nil, ipv4.ProtocolNumber)
}

func (n *Network) listenTCP(at netip.AddrPort) (net.Listener, error) {
	if at.Addr() == Loopback {
		return net.Listen("tcp4", at.String())
	}
	return gonet.ListenTCP(n.stack, toFullAddress(at), ipv4.ProtocolNumber)
}

// currentConfig returns the last applied Config. Its maps are never modified.
func (n *Network) currentConfig() Config {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.config
}

func (n *Network) serveFiles() error {
	listener, err := n.listenTCP(netip.AddrPortFrom(n.config.Gateway, FileServerPort))
	if err != nil {
		return err
	}
	server := http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if file, known := n.currentConfig().Files[r.URL.Path]; known {
			http.ServeFile(w, r, file)
		} else {
			http.NotFound(w, r)
		}
	})}
	serveInBackground(func() error { return server.Serve(listener) })
	return nil
}

// openForwardedPorts listens on the forwarded ports that are not open yet. The caller holds the lock.
func (n *Network) openForwardedPorts(forwards map[netip.AddrPort][]netip.AddrPort) error {
	for at := range forwards {
		if n.listeners[at] != nil {
			continue
		}
		listener, err := n.listenTCP(at)
		if err != nil {
			return err
		}
		n.listeners[at] = listener
		proxy := tcpproxy.DialProxy{DialTimeout: -1, OnDialError: func(client net.Conn, _ error) { _ = client.Close() },
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return n.dialFirstAvailable(ctx, n.currentConfig().Forwards[at])
			}}
		serveInBackground(func() error { return acceptConnections(listener, proxy.HandleConn) })
	}
	return nil
}

// dialFirstAvailable connects to the first target that accepts the connection.
func (n *Network) dialFirstAvailable(ctx context.Context, targets []netip.AddrPort) (net.Conn, error) {
	for _, timeout := range []time.Duration{shortDialTimeout, longDialTimeout} {
		for _, target := range targets {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			guest, err := gonet.DialContextTCP(ctx, n.stack, toFullAddress(target), ipv4.ProtocolNumber)
			cancel()
			if err == nil {
				return guest, nil
			}
		}
	}
	return nil, errors.New("no guest takes the connection")
}
