package vmnet

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/containers/gvisor-tap-vsock/pkg/services/dhcp"
	"github.com/containers/gvisor-tap-vsock/pkg/services/forwarder"
	"github.com/containers/gvisor-tap-vsock/pkg/tap"
	"github.com/containers/gvisor-tap-vsock/pkg/types"
	"gvisor.dev/gvisor/pkg/buffer"
	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/header"
	"gvisor.dev/gvisor/pkg/tcpip/network/arp"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/icmp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/udp"

	"muster/internal/base/panics"
)

const (
	gatewayNICID = 1
	mtu          = 1500
	dhcpPort     = 67
)

var gatewayMAC = macAddress{0x5a, 0x94, 0xef, 0xe4, 0x0c, 0xdd}

// Config describes the guests, and the services that the gateway provides to them.
type Config struct {
	// Subnet and Gateway are fixed when the network is created. Apply ignores later changes.
	Subnet  netip.Prefix
	Gateway netip.Addr
	// Leases maps each guest's MAC address, in lower case, to its IP address.
	Leases map[string]netip.Addr
	// Inside lists IP ranges that the gateway never forwards to the host's network, in addition to the addresses in
	// Leases. On the host's network they may belong to real machines of the same spec.
	Inside []netip.Prefix
	// Closed lists TCP and UDP destination ports that the gateway blocks for all IP addresses.
	Closed []uint16 `json:",omitempty"`
	// IsolatePods keeps the guests' pods from opening connections to the host's network.
	IsolatePods bool `json:",omitempty"`
	// Servers are additional IP addresses at which the gateway answers DNS queries. The gateway answers NTP at every
	// IP address.
	Servers []netip.Addr
	// Names are static DNS records, which bypass the host's resolver. Keys are in lower case, without a trailing dot.
	Names map[string]netip.Addr
	// Forwards maps a listen address to targets. Each TCP connection goes to the first target that accepts it. An
	// address on 127.0.0.1 is opened on the host, and any other address on the gateway.
	Forwards map[netip.AddrPort][]netip.AddrPort
	// Relays redirects guests' TCP connections from an address to another HOST:PORT, which may be on the host's
	// loopback.
	Relays map[netip.AddrPort]string `json:",omitempty"`
	// Files maps URL paths to the host files that the gateway serves on FileServerPort.
	Files map[string]string
}

// Network is a virtual Ethernet switch with a NAT gateway. The guests' outbound TCP and UDP traffic uses ordinary
// sockets of this process.
type Network struct {
	ethernet    ethernetSwitch
	gatewayPort switchPort
	link        *tap.LinkEndpoint
	stack       *stack.Stack
	pool        *tap.IPPool
	// resolver and dialHost access the host's network.
	resolver *net.Resolver
	dialHost func(network, address string, timeout time.Duration) (net.Conn, error)

	mu           sync.Mutex
	config       Config
	announced    map[netip.Addr]bool // IP addresses that guests have claimed through ARP
	dnsAddresses map[netip.Addr]bool
	listeners    map[netip.AddrPort]net.Listener
}

// New starts a network. It forwards no port until Apply is called.
func New(subnet netip.Prefix, gateway netip.Addr) (n *Network, err error) {
	n = &Network{ethernet: ethernetSwitch{ports: map[switchPort]bool{}, learned: map[macAddress]switchPort{}},
		config:    Config{Subnet: subnet, Gateway: gateway},
		announced: map[netip.Addr]bool{}, dnsAddresses: map[netip.Addr]bool{}, listeners: map[netip.AddrPort]net.Listener{},
		resolver: net.DefaultResolver, dialHost: net.DialTimeout}
	ownMAC := net.HardwareAddr(gatewayMAC[:]).String()
	if n.link, err = tap.NewLinkEndpoint(false, mtu, ownMAC, gateway.String(), nil); err != nil {
		return nil, err
	}
	n.link.Connect(gatewayUplink{n})
	n.stack = stack.New(stack.Options{NetworkProtocols: []stack.NetworkProtocolFactory{ipv4.NewProtocol, arp.NewProtocol},
		TransportProtocols: []stack.TransportProtocolFactory{tcp.NewProtocol, udp.NewProtocol, icmp.NewProtocol4}})
	address, sack := tcpip.AddrFrom4(gateway.As4()).WithPrefix(), tcpip.TCPSACKEnabled(true)
	for _, err := range []tcpip.Error{
		n.stack.CreateNIC(gatewayNICID, n.link),
		n.stack.AddProtocolAddress(gatewayNICID, tcpip.ProtocolAddress{Protocol: ipv4.ProtocolNumber, AddressWithPrefix: address},
			stack.AddressProperties{}),
		// Let the gateway accept and answer packets for any IP address.
		n.stack.SetSpoofing(gatewayNICID, true), n.stack.SetPromiscuousMode(gatewayNICID, true),
		n.stack.SetTransportProtocolOption(tcp.ProtocolNumber, &sack),
	} {
		if err != nil {
			return nil, errors.New(err.String())
		}
	}
	n.stack.SetRouteTable([]tcpip.Route{{Destination: header.IPv4EmptySubnet, NIC: gatewayNICID}})
	n.stack.SetTransportProtocolHandler(tcp.ProtocolNumber,
		tcp.NewForwarder(n.stack, 0, maxPendingConnections, n.forwardOutboundTCP).HandlePacket)
	n.stack.SetTransportProtocolHandler(udp.ProtocolNumber,
		n.interceptNTP(forwarder.UDP(n.stack, nil, new(sync.Mutex), false).HandlePacket))
	n.gatewayPort = n.ethernet.addPort(n.receiveFrame)

	n.pool, err = tap.NewIPPool(subnet.String())
	if err != nil {
		return nil, err
	}
	if err := n.pool.Reserve(gateway.String(), ownMAC); err != nil {
		return nil, err
	}
	leases, err := dhcp.New(&types.Configuration{Subnet: subnet.String(), GatewayIP: gateway.String(), MTU: mtu}, n.stack, n.pool)
	if err != nil {
		return nil, err
	}
	serveInBackground(leases.Serve)
	return n, n.serveFiles()
}

// Apply reconfigures a running network, and keeps existing connections. If a port is in use, the previous config stays
// in effect.
func (n *Network) Apply(c Config) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	c.Subnet, c.Gateway = n.config.Subnet, n.config.Gateway
	for _, address := range append(slices.Clone(c.Servers), c.Gateway) {
		if !n.dnsAddresses[address] {
			if err := n.serveDNS(address); err != nil {
				return err
			}
			n.dnsAddresses[address] = true
		}
	}
	err := n.openForwardedPorts(c.Forwards)
	if err == nil {
		n.config = c
		for hardware, address := range c.Leases {
			n.pool.Release(hardware)
			err = errors.Join(err, n.pool.Reserve(address.String(), hardware))
		}
	}
	for at, l := range n.listeners {
		if _, wanted := n.config.Forwards[at]; !wanted {
			_ = l.Close() // closing a listener cannot lose data
			delete(n.listeners, at)
		}
	}
	return err
}

// gatewayUplink passes the gateway's outgoing frames to the switch.
type gatewayUplink struct{ *Network }

func (u gatewayUplink) DeliverNetworkPacket(_ tcpip.NetworkProtocolNumber, packet *stack.PacketBuffer) {
	view := packet.ToView()
	defer view.Release()
	u.ethernet.forwardFrame(u.gatewayPort, view.ToSlice())
}

// receiveFrame passes a frame from the switch to the gateway's network stack.
func (n *Network) receiveFrame(frame []byte) {
	ethernet, payload := header.Ethernet(frame), frame[ethernetHeaderSize:]
	broadcast := ethernet.DestinationAddress() == header.EthernetBroadcastAddress
	if !broadcast && macAddress(frame[:6]) != gatewayMAC {
		return
	}
	switch ip := header.IPv4(payload); {
	case ethernet.Type() == arp.ProtocolNumber && header.ARP(payload).IsValid():
		n.proxyARP(payload)
	case ethernet.Type() != ipv4.ProtocolNumber || !ip.IsValid(len(ip)):
		return
	case broadcast:
		if ip.TransportProtocol() != udp.ProtocolNumber || len(ip.Payload()) < header.UDPMinimumSize ||
			header.UDP(ip.Payload()).DestinationPort() != dhcpPort {
			return
		}
	case !n.isHandledByGateway(netip.AddrFrom4(ip.DestinationAddress().As4())), n.isForClosedPort(ip), n.isBlockedPodPacket(ip):
		return
	case isPing(ip):
		n.answerPing(ethernet)
		return
	}
	packet := stack.NewPacketBuffer(stack.PacketBufferOptions{Payload: buffer.MakeWithData(payload)})
	defer packet.DecRef()
	n.link.DeliverNetworkPacket(ethernet.Type(), packet)
}

// isHandledByGateway reports whether the gateway accepts packets for an IP address. It rejects the host's loopback
// addresses, and 0.0.0.0, which also reaches the loopback.
func (n *Network) isHandledByGateway(address netip.Addr) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, leased := range n.config.Leases {
		if leased == address {
			return false
		}
	}
	return address == n.config.Gateway || (address.IsGlobalUnicast() && !n.announced[address] &&
		!slices.ContainsFunc(n.config.Inside, func(p netip.Prefix) bool { return p.Contains(address) }))
}

// isForClosedPort reports whether a packet's destination port is in Config.Closed. TCP and UDP headers have the port
// at the same offset.
func (n *Network) isForClosedPort(ip header.IPv4) bool {
	protocol := ip.TransportProtocol()
	if protocol != tcp.ProtocolNumber && protocol != udp.ProtocolNumber {
		return false
	}
	if ip.FragmentOffset() != 0 || len(ip.Payload()) < header.UDPMinimumSize {
		return false
	}
	return slices.Contains(n.currentConfig().Closed, header.UDP(ip.Payload()).DestinationPort())
}

// proxyARP answers ARP requests for IP addresses that no guest has, so that guests can reach a real mirror or
// nameserver in their subnet. It ignores ARP probes, with which a guest checks that an address is free.
func (n *Network) proxyARP(request header.ARP) {
	sender, wanted := netip.AddrFrom4([4]byte(request.ProtocolAddressSender())), netip.AddrFrom4([4]byte(request.ProtocolAddressTarget()))
	n.mu.Lock()
	n.announced[sender] = true
	own := wanted == n.config.Gateway // the network stack answers ARP for the gateway's own address
	n.mu.Unlock()
	if request.Op() != header.ARPRequest || sender.IsUnspecified() || own || !n.isHandledByGateway(wanted) {
		return
	}
	asker := request.HardwareAddressSender()
	n.ethernet.forwardFrame(n.gatewayPort,
		slices.Concat(asker, gatewayMAC[:], []byte{0x08, 0x06}, request[:6], []byte{0, byte(header.ARPReply)},
			gatewayMAC[:], wanted.AsSlice(), asker, sender.AsSlice()))
}

// serveInBackground runs a server in a goroutine that nothing waits for.
func serveInBackground(serve func() error) {
	go func() {
		defer panics.Catch()
		_ = serve() // serve returns when its socket is closed
	}()
}

func toFullAddress(at netip.AddrPort) tcpip.FullAddress {
	return tcpip.FullAddress{NIC: gatewayNICID, Addr: tcpip.AddrFrom4(at.Addr().As4()), Port: at.Port()}
}
