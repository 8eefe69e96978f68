package vmnet

import (
	"encoding/binary"
	"slices"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip/adapters/gonet"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/udp"
	"gvisor.dev/gvisor/pkg/waiter"
)

const (
	ntpPort = 123
	// ntpPacketSize is that of a packet without extensions or a signature.
	ntpPacketSize = 48
)

// udpHandler takes a packet for which the gateway has no socket.
type udpHandler = func(stack.TransportEndpointID, *stack.PacketBuffer) bool

// interceptNTP answers NTP in the place of every server, because the host's network may block it. All other packets go to
// next. So do signed requests, as those of NTS, which only their own server can answer.
func (n *Network) interceptNTP(next udpHandler) udpHandler {
	own := udp.NewForwarder(n.stack, n.serveNTPRequest)
	return func(id stack.TransportEndpointID, packet *stack.PacketBuffer) bool {
		if id.LocalPort == ntpPort && packet.Data().Size() == ntpPacketSize {
			return own.HandlePacket(id, packet)
		}
		return next(id, packet)
	}
}

// serveNTPRequest answers one request.
func (n *Network) serveNTPRequest(request *udp.ForwarderRequest) {
	var queue waiter.Queue
	endpoint, failure := request.CreateEndpoint(&queue)
	if failure != nil { // the client asks again
		return
	}
	serveInBackground(func() error {
		client := gonet.NewUDPConn(&queue, endpoint)
		defer client.Close()
		if err := client.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			return err
		}
		packet := make([]byte, ntpPacketSize)
		if _, err := client.Read(packet); err != nil {
			return err
		}
		_, err := client.Write(buildNTPResponse(packet, time.Now()))
		return err
	})
}

// buildNTPResponse is the answer of a server with its own clock (RFC 5905).
func buildNTPResponse(request []byte, now time.Time) []byte {
	const since1900 = 2208988800
	stamp := binary.BigEndian.AppendUint64(nil, uint64(now.Unix()+since1900)<<32|uint64(now.Nanosecond())<<32/1e9)
	head := []byte{request[0]&0x38 | 4, 1, request[2], 0xec} // the client's version, a server; stratum, poll, precision
	return slices.Concat(head, make([]byte, 8), []byte("LOCL"), stamp, request[40:ntpPacketSize], stamp, stamp)
}
