package vmnet

import (
	"net/netip"
	"slices"

	"gvisor.dev/gvisor/pkg/tcpip/header"
)

// linuxDefaultTTL is the TTL of the packets that a guest sends itself. A guest decrements the TTL of a pod's packets when
// it routes them, also with an eBPF dataplane. EC2's hop limit for its metadata service relies on the same fact. A
// firewall rule on the guests would miss such a dataplane, and could change only with gen apply. The cost is that
// hostNetwork pods look like the guest.
const linuxDefaultTTL = 64

// isBlockedPodPacket reports whether Config.IsolatePods blocks a packet: a pod's TCP SYN or UDP datagram that the
// gateway would pass on to the host's network. Pods can still answer connections to forwarded ports.
func (n *Network) isBlockedPodPacket(ip header.IPv4) bool {
	config := n.currentConfig()
	if !config.IsolatePods || ip.TTL() >= linuxDefaultTTL || ip.FragmentOffset() != 0 {
		return false
	}
	payload := ip.Payload()
	isUDP := ip.TransportProtocol() == header.UDPProtocolNumber && len(payload) >= header.UDPMinimumSize
	isSYN := ip.TransportProtocol() == header.TCPProtocolNumber && len(payload) >= header.TCPMinimumSize &&
		header.TCP(payload).Flags()&(header.TCPFlagSyn|header.TCPFlagAck) == header.TCPFlagSyn
	if !isUDP && !isSYN {
		return false
	}
	to := netip.AddrPortFrom(netip.AddrFrom4(ip.DestinationAddress().As4()), header.UDP(payload).DestinationPort())
	isDNS := to.Port() == 53 && (to.Addr() == config.Gateway || slices.Contains(config.Servers, to.Addr()))
	isLoadBalancer := isSYN && config.Forwards[to] != nil
	return !isDNS && !isLoadBalancer
}
