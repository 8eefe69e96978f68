package vmnet

import (
	"slices"

	"gvisor.dev/gvisor/pkg/tcpip/checksum"
	"gvisor.dev/gvisor/pkg/tcpip/header"
)

// isPing reports whether a valid packet is a whole ICMP echo request.
func isPing(ip header.IPv4) bool {
	if ip.TransportProtocol() != header.ICMPv4ProtocolNumber || ip.More() || ip.FragmentOffset() != 0 {
		return false
	}
	return len(ip.Payload()) >= header.ICMPv4MinimumSize && header.ICMPv4(ip.Payload()).Type() == header.ICMPv4Echo
}

// answerPing replies in place of the destination, so that a command which waits for the network with ping continues.
// gVisor answers only for the gateway's own IP address, and forwarding ICMP needs privileges on many hosts.
func (n *Network) answerPing(request header.Ethernet) {
	reply := slices.Clone(request)
	reply.Encode(&header.EthernetFields{SrcAddr: request.DestinationAddress(), DstAddr: request.SourceAddress(), Type: request.Type()})
	ip := header.IPv4(reply[ethernetHeaderSize:])
	guest := ip.SourceAddress()
	ip.SetSourceAddress(ip.DestinationAddress()) // a swap keeps the header's checksum
	ip.SetDestinationAddress(guest)
	echo := header.ICMPv4(ip.Payload())
	echo.SetType(header.ICMPv4EchoReply)
	echo.SetChecksum(0)
	echo.SetChecksum(^checksum.Checksum(echo, 0))
	n.ethernet.forwardFrame(n.gatewayPort, reply)
}
