// Package vmnet implements the network for the virtual machines of gen up: an Ethernet switch, with a gateway on one
// of its ports. It runs in one process, and does not need root. Start reading at New.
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
	// portQueueLength is enough frames for a full Linux TCP window.
	portQueueLength = 4096
)

type macAddress [6]byte

// switchPort is a port of the switch, represented by its queue of outgoing frames.
type switchPort chan []byte

// ethernetSwitch is a learning switch. The switch in gvisor-tap-vsock is unsuitable: it drops multicast, which IPv6
// needs, and blocks all guests when one guest stops reading.
type ethernetSwitch struct {
	mu      sync.Mutex
	ports   map[switchPort]bool
	learned map[macAddress]switchPort
}

// addPort adds a port to the switch, and starts a goroutine that passes the port's frames to deliver.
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

// forwardFrame forwards a frame that arrived at the given port. It never blocks. The caller must not modify the frame
// afterwards.
func (s *ethernetSwitch) forwardFrame(from switchPort, frame []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if source := macAddress(frame[6:12]); source[0]&1 == 0 { // never learn a multicast address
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

// Serve attaches each incoming connection to a switch port, until the listener is closed.
func (n *Network) Serve(guests net.Listener) { _ = acceptConnections(guests, n.serveGuest) }

// acceptConnections handles each connection in its own goroutine, until the listener fails.
func acceptConnections(listener net.Listener, handle func(net.Conn)) error {
	for {
		connection, err := listener.Accept()
		if errors.Is(err, syscall.EMFILE) { // the guests' connections have temporarily used up all file descriptors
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

// serveGuest exchanges frames with a guest in the protocol of QEMU's -netdev socket: each frame is prefixed with its
// four-byte length.
func (n *Network) serveGuest(guest net.Conn) {
	defer guest.Close()
	p := n.ethernet.addPort(func(frame []byte) {
		buffers := net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame}
		_, _ = buffers.WriteTo(guest) // the read loop below detects a closed connection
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
