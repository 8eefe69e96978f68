// Package qemutest has stand-ins for QEMU and for its guests, for the tests of gen up.
package qemutest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"

	"gvisor.dev/gvisor/pkg/buffer"
	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/adapters/gonet"
	"gvisor.dev/gvisor/pkg/tcpip/header"
	"gvisor.dev/gvisor/pkg/tcpip/link/channel"
	"gvisor.dev/gvisor/pkg/tcpip/link/ethernet"
	"gvisor.dev/gvisor/pkg/tcpip/network/arp"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/udp"
)

// Send writes a frame as QEMU's -netdev socket does.
func Send(cable io.Writer, frame []byte) error {
	_, err := cable.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	return err
}

// Receive reads a frame.
func Receive(cable io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(cable, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(cable, frame)
	return frame, err
}

// Guest is a TCP/IP stack at the end of a cable. It takes every address to be on its link.
type Guest struct{ stack *stack.Stack }

// NewGuest runs until the cable is closed.
func NewGuest(cable net.Conn, mac net.HardwareAddr, addresses ...netip.Addr) *Guest {
	s := stack.New(stack.Options{NetworkProtocols: []stack.NetworkProtocolFactory{ipv4.NewProtocol, arp.NewProtocol},
		TransportProtocols: []stack.TransportProtocolFactory{tcp.NewProtocol, udp.NewProtocol}})
	link := channel.New(1024, 1500+header.EthernetMinimumSize, tcpip.LinkAddress(mac))
	s.CreateNIC(1, ethernet.New(link))
	s.SetRouteTable([]tcpip.Route{{Destination: header.IPv4EmptySubnet, NIC: 1}})
	for _, a := range addresses {
		s.AddProtocolAddress(1, tcpip.ProtocolAddress{Protocol: ipv4.ProtocolNumber,
			AddressWithPrefix: tcpip.AddrFrom4(a.As4()).WithPrefix()}, stack.AddressProperties{})
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for packet := link.ReadContext(ctx); packet != nil; packet = link.ReadContext(ctx) {
			_ = Send(cable, packet.ToView().AsSlice())
		}
	}()
	go func() {
		defer cancel()
		for frame, err := Receive(cable); err == nil; frame, err = Receive(cable) {
			link.InjectInbound(0, stack.NewPacketBuffer(stack.PacketBufferOptions{Payload: buffer.MakeWithData(frame)}))
		}
	}()
	return &Guest{s}
}

// Dial connects by tcp or udp to IP:PORT.
func (g *Guest) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	at := netip.MustParseAddrPort(address)
	to := tcpip.FullAddress{Addr: tcpip.AddrFrom4(at.Addr().As4()), Port: at.Port()}
	if network == "udp" {
		return gonet.DialUDP(g.stack, nil, &to, ipv4.ProtocolNumber)
	}
	return gonet.DialContextTCP(ctx, g.stack, to, ipv4.ProtocolNumber)
}

// Serve handles each connection to a TCP port, and closes it.
func (g *Guest) Serve(port uint16, handle func(net.Conn)) {
	listener, err := gonet.ListenTCP(g.stack, tcpip.FullAddress{Port: port}, ipv4.ProtocolNumber)
	if err != nil {
		panic(err)
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go func() {
				defer client.Close()
				handle(client)
			}()
		}
	}()
}
