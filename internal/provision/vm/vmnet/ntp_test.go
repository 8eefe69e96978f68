package vmnet

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/udp"
)

// The gateway has the time for itself, for a server of the spec, and for one that only the image knows. Nothing but a
// signed request is passed on.
func TestTimeAtEveryAddress(t *testing.T) {
	n := start(t, Config{Servers: []netip.Addr{ip("192.0.2.53")}})
	passedOn := make(chan int, 10)
	n.stack.SetTransportProtocolHandler(udp.ProtocolNumber, n.interceptNTP(func(_ stack.TransportEndpointID, p *stack.PacketBuffer) bool {
		passedOn <- p.Data().Size()
		return true
	}))
	g, _ := guest(t, n, 11)
	request := slices.Concat([]byte{4<<3 | 3}, make([]byte, 39), []byte("12345678"))
	for _, server := range []string{"192.0.2.1", "192.0.2.53", "203.0.113.7"} {
		c, err := g.Dial(t.Context(), "udp", server+":123")
		must(t, err)
		must(t, c.SetDeadline(time.Now().Add(time.Minute)))
		before := time.Now().Unix()
		_, err = c.Write(request)
		must(t, err)
		answer := make([]byte, ntpPacketSize)
		_, err = c.Read(answer)
		must(t, err)
		now := int64(binary.BigEndian.Uint32(answer[40:]) - 2208988800)
		if answer[0] != 4<<3|4 || string(answer[24:32]) != "12345678" || now < before || now > time.Now().Unix() {
			t.Errorf("NTP at %s: %x", server, answer)
		}
	}

	c, err := g.Dial(t.Context(), "udp", "203.0.113.7:123")
	must(t, err)
	signed := append(request, make([]byte, 20)...)
	_, err = c.Write(signed)
	must(t, err)
	select {
	case size := <-passedOn:
		if size != len(signed) {
			t.Errorf("a request of %d bytes was passed on", size)
		}
	case <-time.After(time.Minute):
		t.Error("the signed request was not passed on")
	}
}

// A network as gen up starts it has the time too.
func TestTimeOfTheGateway(t *testing.T) {
	g, _ := guest(t, start(t, Config{}), 11)
	c, err := g.Dial(t.Context(), "udp", gateway.String()+":123")
	must(t, err)
	must(t, c.SetDeadline(time.Now().Add(time.Minute)))
	packet := make([]byte, ntpPacketSize)
	_, err = c.Write(packet)
	must(t, err)
	_, err = c.Read(packet)
	must(t, err)
}
