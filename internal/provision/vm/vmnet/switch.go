// Package vmnet is the network of the virtual machines of gen up: an Ethernet switch, with a gateway on one of its
// ports. All of it runs in one process, and needs no root.
package vmnet

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"muster/internal/base/panics"
)

const (
	ethernetHeaderSize = 14
	// maxFrameSize is the size of QEMU's buffer for one frame.
	maxFrameSize = 4096 + 65536
	// portQueueLength holds a whole TCP window of Linux.
	portQueueLength = 4096
)

type macAddress [6]byte

// switchPort is the queue of the frames that go out of it.
type switchPort chan []byte

// ethernetSwitch is a learning switch. The one of gvisor-tap-vsock drops multicast, which IPv6 needs, and stalls for all
// guests when one does not read.
type ethernetSwitch struct {
	mu      sync.Mutex
	ports   map[switchPort]bool
	learned map[macAddress]switchPort
}

// addPort adds a port. One goroutine hands its frames to deliver.
func (s *ethernetSwitch) addPort(deliver func(frame []byte)) switchPort {
	p := make(switchPort, portQueueLength)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ports[p] = true
	go func() {
		defer panics.Catch()
		for frame := range p {
			deliver(frame)
		}
	}()
	return p
}

func (s *ethernetSwitch) removePort(p switchPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.ports, p)
	close(p)
}

// forwardFrame passes on a frame that came in at a port, and never waits. The frame must not be changed afterwards.
func (s *ethernetSwitch) forwardFrame(from switchPort, frame []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if source := macAddress(frame[6:12]); source[0]&1 == 0 { // so that no multicast address is ever learned
		s.learned[source] = from
	}
	only := s.learned[macAddress(frame[:6])]
	for p := range s.ports {
		if p != from && (p == only || !s.ports[only]) {
			select {
			case p <- frame:
			default: // a full queue drops frames, as in any switch
			}
		}
	}
}

// Serve makes each connection a port of the switch, until the listener is closed.
func (n *Network) Serve(guests net.Listener) { _ = acceptConnections(guests, n.serveGuest) }

// acceptConnections handles each connection in a goroutine of its own.
func acceptConnections(listener net.Listener, handle func(net.Conn)) error {
	for {
		connection, err := listener.Accept()
		if errors.Is(err, syscall.EMFILE) { // guests have many connections at the moment
			time.Sleep(time.Second)
			continue
		} else if err != nil {
			return err
		}
		go func() {
			defer panics.Catch()
			handle(connection)
		}()
	}
}

// serveGuest speaks the protocol of QEMU's -netdev socket: each frame follows its length, which has four bytes.
func (n *Network) serveGuest(guest net.Conn) {
	defer guest.Close()
	p := n.ethernet.addPort(func(frame []byte) {
		buffers := net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame}
		_, _ = buffers.WriteTo(guest) // the reader notices the end
	})
	defer n.ethernet.removePort(p)
	for in := bufio.NewReaderSize(guest, maxFrameSize); ; {
		var size uint32
		if binary.Read(in, binary.BigEndian, &size) != nil || size > maxFrameSize {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(in, frame); err != nil {
			return
		}
		if size >= ethernetHeaderSize {
			n.ethernet.forwardFrame(p, frame)
		}
	}
}
