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
	// ntpPacketSize is the size of an NTP packet without extensions or authentication.
	ntpPacketSize = 48
)

// udpHandler handles a UDP packet that matches no socket of the gateway.
type udpHandler = func(stack.TransportEndpointID, *stack.PacketBuffer) bool

// interceptNTP returns a handler that answers NTP requests to any server, because the host's network may block NTP.
// All other packets go to next. This includes authenticated requests, such as NTS, which only the real server can
// answer.
func (n *Network) interceptNTP(next udpHandler) udpHandler {
	own := udp.NewForwarder(n.stack, n.serveNTPRequest)
	return func(id stack.TransportEndpointID, packet *stack.PacketBuffer) bool {
		if id.LocalPort == ntpPort && packet.Data().Size() == ntpPacketSize {
			return own.HandlePacket(id, packet)
		}
		return next(id, packet)
	}
}

// serveNTPRequest answers one NTP request with the host's time.
func (n *Network) serveNTPRequest(request *udp.ForwarderRequest) (handled bool) {
	var queue waiter.Queue
	endpoint, failure := request.CreateEndpoint(&queue)
	if failure != nil { // the client will retry, unless it gets an ICMP error
		return true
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
	return true
}

// buildNTPResponse returns the response of an NTP server that uses its local clock as the reference (RFC 5905).
func buildNTPResponse(request []byte, now time.Time) []byte {
	const since1900 = 2208988800
	stamp := binary.BigEndian.AppendUint64(nil, uint64(now.Unix()+since1900)<<32|uint64(now.Nanosecond())<<32/1e9)
	head := []byte{request[0]&0x38 | 4, 1, request[2], 0xec} // the client's version and server mode, stratum, poll, precision
	return slices.Concat(head, make([]byte, 8), []byte("LOCL"), stamp, request[40:ntpPacketSize], stamp, stamp)
}
