// Package serve installs the blank machines of a spec over the network. It answers beside the network's own DHCP server,
// gives each machine its installer and its user-data, and follows it until it is Ready. It knows no flags and prints nothing.
//
// A machine is known by its MAC address: in DHCP by the packet, and in TFTP and HTTP by the kernel's table of neighbours.
package serve

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"muster/internal/base/panics"
	"muster/internal/operate"
	"muster/internal/operate/status"
)

// Cluster is the running cluster, as operate reaches it.
type Cluster interface {
	Look(ctx context.Context) status.ClusterView
	Reopen(ctx context.Context, name string, force bool) (operate.Subject, error)
}

// Server serves one cluster on one link.
type Server struct {
	Options
	// targets are the nodes and the served pools, in the order of the spec. They do not change after Fetch.
	targets   []*target
	stateFile string
	// loaders are by architecture, and ipxe by file name.
	loaders map[string]loaders
	ipxe    map[string][]byte

	mu        sync.Mutex
	machines  []*machine
	byMAC     map[string]*machine
	strangers []stranger
	records   map[string]*record
	view      status.ClusterView
	notices   []string
	drained   int                // how many notices the terminal has got
	busy      map[netip.Addr]int // transfers and connections
	watched   time.Time          // when a browser asked last
}

// Ports are the open sockets. Only root can open the first three.
type Ports struct {
	DHCP, PXE, TFTP net.PacketConn
	HTTP, Page      net.Listener
}

// Close closes those that are open.
func (p *Ports) Close() {
	for _, port := range []interface{ Close() error }{p.DHCP, p.PXE, p.TFTP, p.HTTP, p.Page} {
		if port != nil {
			_ = port.Close() // its server may have closed it
		}
	}
}

// Run serves until every node is Ready, or with Keep until outer ends. It calls show twice a second, and closes the ports.
func (s *Server) Run(outer context.Context, ports *Ports, show func(Status)) error {
	ctx, cancel := context.WithCancelCause(outer)
	start := func(what string, serve func() error) {
		go func() {
			defer panics.Catch()
			cancel(fmt.Errorf("%s has stopped: %w", what, serve()))
		}()
	}
	files := s.webServer(s.serveHTTP)
	page := s.webServer(s.servePage)
	tftp := s.tftpServer()
	defer func() {
		cancel(nil)
		_, _ = files.Close(), page.Close() // they end all connections
		go func() {
			defer panics.Catch()
			tftp.Shutdown() // waits for machines that no longer answer
		}()
		ports.Close()
	}()
	start("DHCP", func() error { return s.serveDHCP(ports.DHCP, false) })
	start("DHCP", func() error { return s.serveDHCP(ports.PXE, true) })
	start("TFTP", func() error { return tftp.Serve(ports.TFTP) })
	start("HTTP", func() error { return files.Serve(ports.HTTP) })
	start("the page", func() error { return page.Serve(ports.Page) })
	start("asking the cluster", func() error { return s.follow(ctx) })
	for {
		now := s.status(true)
		show(now)
		if now.Done && !s.Keep {
			s.letPageSee(ctx)
			return s.endRequests()
		}
		if !sleep(ctx, operate.AskEvery/4) {
			return cmp.Or(outer.Err(), context.Cause(ctx))
		}
	}
}

// follow asks the rendezvous how far the machines are.
func (s *Server) follow(ctx context.Context) error {
	for {
		s.see(s.Cluster.Look(ctx))
		if !sleep(ctx, operate.AskEvery) {
			return ctx.Err()
		}
	}
}

func sleep(ctx context.Context, d time.Duration) (slept bool) {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// mostAtOnce limits the transfers and connections of one IP address. A machine that lost power leaves some behind.
const mostAtOnce = 32

// count counts a transfer or connection in or out, and reports whether its address is within the limit.
func (s *Server) count(peer netip.Addr, change int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy[peer] += change
	if s.busy[peer] == 0 {
		delete(s.busy, peer)
	}
	return s.busy[peer] <= mostAtOnce
}

// webServer has no limit for writing: GRUB opens all initrds at once, and leaves the later ones unread for minutes.
func (s *Server) webServer(handle http.HandlerFunc) *http.Server {
	return &http.Server{
		Handler: handle, ReadTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
		ConnState: func(c net.Conn, state http.ConnState) {
			peer := addressOf(c.RemoteAddr().String())
			switch {
			case state == http.StateNew && !s.count(peer, 1):
				_ = c.Close() // the server then counts it out
			case state == http.StateClosed:
				s.count(peer, -1)
			}
		},
	}
}

// addressOf reads IP:PORT.
func addressOf(text string) netip.Addr {
	peer, _ := netip.ParseAddrPort(text) // no machine has the zero address
	return peer.Addr().Unmap()
}
