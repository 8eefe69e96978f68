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

// ClusterClient is the running cluster, as operate reaches it.
type ClusterClient interface {
	Look(ctx context.Context) status.ClusterView
	Reopen(ctx context.Context, name string, force bool) (operate.NodeOrPool, error)
}

// Server serves one cluster on one link.
type Server struct {
	Options
	// targets are the nodes and the served pools, in the order of the spec. They do not change after Fetch.
	targets   []*bootTarget
	stateFile string
	// installers are by architecture, and ipxe by file name.
	installers map[string]installerFiles
	ipxe       map[string][]byte

	mu              sync.Mutex
	machines        []*trackedMachine
	byMAC           map[string]*trackedMachine
	unknownMachines []unknownMachine
	records         map[string]*installRecord
	view            status.ClusterView
	notices         []string
	printedNotices  int                // how many notices the terminal has got
	connectionsByIP map[netip.Addr]int // transfers and connections
	lastPageRequest time.Time          // when a browser asked last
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
	files := s.newHTTPServer(s.serveHTTP)
	page := s.newHTTPServer(s.servePage)
	tftp := s.newTFTPServer()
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
	start("asking the cluster", func() error { return s.pollCluster(ctx) })
	for {
		now := s.buildStatus(true)
		show(now)
		if now.Done && !s.KeepServing {
			s.waitForPageRefresh(ctx)
			return s.clearFinishedReinstalls()
		}
		if !sleep(ctx, operate.PollInterval/4) {
			return cmp.Or(outer.Err(), context.Cause(ctx))
		}
	}
}

// pollCluster asks the rendezvous how far the machines are.
func (s *Server) pollCluster(ctx context.Context) error {
	for {
		s.updateFromClusterView(s.Cluster.Look(ctx))
		if !sleep(ctx, operate.PollInterval) {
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

// maxConnectionsPerIP limits the transfers and connections of one IP address. A machine that lost power leaves some behind.
const maxConnectionsPerIP = 32

// trackConnection counts a transfer or connection in or out, and reports whether its address is within the limit.
func (s *Server) trackConnection(peer netip.Addr, change int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.connectionsByIP[peer] += change
	if s.connectionsByIP[peer] == 0 {
		delete(s.connectionsByIP, peer)
	}
	return s.connectionsByIP[peer] <= maxConnectionsPerIP
}

// newHTTPServer has no limit for writing: GRUB opens all initrds at once, and leaves the later ones unread for minutes.
func (s *Server) newHTTPServer(handle http.HandlerFunc) *http.Server {
	return &http.Server{
		Handler: handle, ReadTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
		ConnState: func(c net.Conn, state http.ConnState) {
			peer := parsePeerIP(c.RemoteAddr().String())
			switch {
			case state == http.StateNew && !s.trackConnection(peer, 1):
				_ = c.Close() // the server then counts it out
			case state == http.StateClosed:
				s.trackConnection(peer, -1)
			}
		},
	}
}

// parsePeerIP reads IP:PORT.
func parsePeerIP(text string) netip.Addr {
	peer, _ := netip.ParseAddrPort(text) // no machine has the zero address
	return peer.Addr().Unmap()
}
