package vmnet

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/inetaf/tcpproxy"
	"gvisor.dev/gvisor/pkg/tcpip/adapters/gonet"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/waiter"

	"muster/internal/base/panics"
)

// Limits for outbound connections that are not established yet. gvisor-tap-vsock 0.8.9 allows only ten, with no
// timeout, so a few unreachable servers, such as those behind a disconnected VPN, would block all other connections.
const (
	maxPendingConnections = 2048
	outboundDialTimeout   = 30 * time.Second
)

// forwardOutboundTCP proxies a guest's TCP connection through a socket of this process. It receives only connections
// that isHandledByGateway allows.
func (n *Network) forwardOutboundTCP(request *tcp.ForwarderRequest) {
	defer panics.Catch()
	id := request.ID()
	to := netip.AddrPortFrom(netip.AddrFrom4(id.LocalAddress.As4()), id.LocalPort)
	server, err := n.dialHost("tcp", cmp.Or(n.currentConfig().Relays[to], to.String()), outboundDialTimeout)
	if err != nil {
		request.Complete(true)
		return
	}
	defer server.Close()
	var queue waiter.Queue
	guest, failure := request.CreateEndpoint(&queue)
	request.Complete(false)
	if failure != nil { // the guest has abandoned the connection
		return
	}
	proxy := tcpproxy.DialProxy{DialContext: func(context.Context, string, string) (net.Conn, error) { return server, nil }}
	proxy.HandleConn(gonet.NewTCPConn(&queue, guest))
}
