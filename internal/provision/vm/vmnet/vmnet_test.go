package vmnet

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip/header"

	"muster/test/support/qemutest"
)

var (
	ip        = netip.MustParseAddr
	gateway   = ip("192.0.2.1")
	broadcast = []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, c Config) *Network {
	n, err := New(netip.MustParsePrefix("192.0.2.0/24"), gateway)
	must(t, err)
	must(t, n.Apply(c))
	t.Cleanup(func() { must(t, n.Apply(Config{})) })
	return n
}

func macOf(n byte) []byte { return []byte{0x52, 0x54, 0, 0, 0, n} }

// cable returns when the switch has the port.
func cable(t *testing.T, n *Network) net.Conn {
	ours, theirs := net.Pipe()
	t.Cleanup(func() { ours.Close() })
	must(t, ours.SetDeadline(time.Now().Add(time.Minute)))
	go n.serveGuest(theirs)
	must(t, qemutest.Send(ours, nil))
	return ours
}

func guest(t *testing.T, n *Network, number byte, more ...netip.Addr) (*qemutest.Guest, net.Conn) {
	c := cable(t, n)
	g := qemutest.NewGuest(c, macOf(number), append([]netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, number})}, more...)...)
	g.Serve(80, func(client net.Conn) { fmt.Fprint(client, "guest ", number) })
	return g, c
}

func frame(to, from []byte, text string) []byte {
	return slices.Concat(to, from, []byte{0x88, 0xb5}, []byte(text))
}

func gets(t *testing.T, c net.Conn, want []byte) {
	t.Helper()
	got, err := qemutest.Receive(c)
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("got %q (%v), want %q", got, err, want)
	}
}

func TestSwitch(t *testing.T) {
	n := start(t, Config{})
	a := cable(t, n)
	b := cable(t, n)
	c := cable(t, n)
	ipv6 := []byte{0x33, 0x33, 0, 0, 0, 1}
	for _, to := range [][]byte{broadcast, ipv6, macOf(2)} { // nobody knows yet where the last is
		must(t, qemutest.Send(a, frame(to, macOf(1), "all")))
		gets(t, b, frame(to, macOf(1), "all"))
		gets(t, c, frame(to, macOf(1), "all"))
	}
	must(t, qemutest.Send(b, frame(macOf(1), macOf(2), "one")))
	must(t, qemutest.Send(b, frame(broadcast, macOf(2), "last")))
	gets(t, a, frame(macOf(1), macOf(2), "one")) // and not its own frames
	gets(t, c, frame(broadcast, macOf(2), "last"))
}

func TestPausedGuestStallsNoOther(t *testing.T) {
	n := start(t, Config{})
	a := cable(t, n)
	b := cable(t, n)
	paused := cable(t, n)
	must(t, qemutest.Send(paused, frame(broadcast, macOf(3), "")))
	gets(t, b, frame(broadcast, macOf(3), ""))
	for range 2 * portQueueLength {
		must(t, qemutest.Send(a, frame(macOf(3), macOf(1), "for the paused one")))
	}
	must(t, qemutest.Send(a, frame(macOf(2), macOf(1), "still")))
	gets(t, b, frame(macOf(2), macOf(1), "still"))
}

func TestFrameThatIsTooLongEndsItsPort(t *testing.T) {
	c := cable(t, start(t, Config{}))
	must(t, binary.Write(c, binary.BigEndian, uint32(maxFrameSize+1)))
	if _, err := qemutest.Receive(c); err != io.EOF {
		t.Error(err)
	}
}

func freePort(t *testing.T) netip.AddrPort {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	return l.Addr().(*net.TCPAddr).AddrPort()
}

func read(c net.Conn, err error) string {
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	text, _ := io.ReadAll(c)
	return string(text)
}

func arpFrame(from byte, sender, wanted netip.Addr) []byte {
	return slices.Concat(broadcast, macOf(from), []byte{8, 6, 0, 1, 8, 0, 6, 4, 0, 1}, macOf(from), sender.AsSlice(), make([]byte, 6),
		wanted.AsSlice())
}

func TestForwardFollowsGratuitousARP(t *testing.T) {
	at, vip := freePort(t), ip("192.0.2.100")
	n := start(t, Config{Forwards: map[netip.AddrPort][]netip.AddrPort{at: {netip.AddrPortFrom(vip, 80)}}})
	guest(t, n, 11, vip)
	if got := read(net.Dial("tcp", at.String())); got != "guest 11" {
		t.Fatal(got)
	}
	_, second := guest(t, n, 12, vip)
	must(t, qemutest.Send(second, arpFrame(12, vip, vip)))
	must(t, qemutest.Send(second, nil)) // the switch has passed the first on
	for try := 0; read(net.Dial("tcp", at.String())) != "guest 12"; try++ {
		if try == 20 {
			t.Fatal("the port stays with the first guest")
		}
	}
}

func TestForwards(t *testing.T) {
	at, balancer := freePort(t), netip.MustParseAddrPort("192.0.2.50:6443")
	targets := []netip.AddrPort{netip.MustParseAddrPort("192.0.2.11:81"), netip.MustParseAddrPort("192.0.2.12:80")}
	config := Config{Forwards: map[netip.AddrPort][]netip.AddrPort{at: targets, balancer: targets}}
	n := start(t, config)
	first, _ := guest(t, n, 11)
	guest(t, n, 12)
	if got := read(first.Dial(t.Context(), "tcp", balancer.String())); got != "guest 12" {
		t.Errorf("the balancer: %s", got)
	}
	taken, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	if n.Apply(Config{Forwards: map[netip.AddrPort][]netip.AddrPort{taken.Addr().(*net.TCPAddr).AddrPort(): targets}}) == nil {
		t.Error("a taken port is accepted")
	}
	if got := read(net.Dial("tcp", at.String())); got != "guest 12" {
		t.Errorf("the port: %s", got)
	}
	must(t, n.Apply(Config{}))
	if c, err := net.Dial("tcp", at.String()); err == nil {
		c.Close()
		t.Error("the port stays open")
	}
}

func TestGatewayServes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config")
	must(t, os.WriteFile(file, []byte("a config"), 0o600))
	n := start(t, Config{Servers: []netip.Addr{ip("192.0.2.53"), ip("198.51.100.53")}, Files: map[string]string{"/digest": file},
		Names: map[string]netip.Addr{"k8s.example.com": ip("192.0.2.100")}})
	g, _ := guest(t, n, 11)
	for _, server := range []string{"192.0.2.1", "192.0.2.53", "198.51.100.53"} {
		for _, network := range []string{"udp", "tcp"} {
			r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return g.Dial(ctx, network, server+":53")
			}}
			if got, err := r.LookupNetIP(t.Context(), "ip4", "K8s.example.com."); err != nil || got[0].Unmap() != ip("192.0.2.100") {
				t.Errorf("DNS by %s at %s: %v, %v", network, server, got, err)
			}
		}
	}
	client := http.Client{Transport: &http.Transport{DialContext: g.Dial}}
	for path, want := range map[string]string{"/digest": "a config", "/": "404 page not found\n"} {
		response, err := client.Get(fmt.Sprintf("http://%s:%d%s", gateway, FileServerPort, path))
		must(t, err)
		if got, _ := io.ReadAll(response.Body); string(got) != want {
			t.Errorf("%s: %q", path, got)
		}
	}
}

// The ports are the gateway's own, so no packet leaves the test.
func TestGatewayTakesNothingForClosedPorts(t *testing.T) {
	g, _ := guest(t, start(t, Config{Closed: []uint16{FileServerPort, 123}}), 11)
	open, err := g.Dial(t.Context(), "tcp", "192.0.2.1:53")
	must(t, err)
	open.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := g.Dial(ctx, "tcp", fmt.Sprintf("%s:%d", gateway, FileServerPort)); err == nil {
		t.Error("a closed TCP port answers")
	}
	c, err := g.Dial(t.Context(), "udp", "192.0.2.1:123")
	must(t, err)
	must(t, c.SetDeadline(time.Now().Add(300*time.Millisecond)))
	packet := make([]byte, 48)
	_, _ = c.Write(packet) // on a busy host the time may be over
	if _, err := c.Read(packet); err == nil {
		t.Error("a closed UDP port answers")
	}
}

// Real machines may have the addresses of nodes, so the gateway neither answers for them nor passes their packets on.
func TestGatewayStandsInOnlyForOutside(t *testing.T) {
	n := start(t, Config{Leases: map[string]netip.Addr{"52:54:00:00:00:0c": ip("192.0.2.12")},
		Inside: []netip.Prefix{netip.MustParsePrefix("192.0.2.100/32"), netip.MustParsePrefix("10.96.0.0/12")}})
	c, own := cable(t, n), ip("192.0.2.11")
	for _, request := range [][]byte{arpFrame(11, own, ip("192.0.2.12")), arpFrame(11, own, ip("192.0.2.100")),
		arpFrame(11, ip("0.0.0.0"), ip("192.0.2.7")), arpFrame(11, ip("192.0.2.8"), ip("192.0.2.8")), arpFrame(11, own, ip("192.0.2.8")),
		arpFrame(11, own, ip("192.0.2.9"))} {
		must(t, qemutest.Send(c, request))
	}
	reply, err := qemutest.Receive(c)
	must(t, err)
	if got := header.ARP(reply[ethernetHeaderSize:]).ProtocolAddressSender(); !bytes.Equal(got, []byte{192, 0, 2, 9}) {
		t.Errorf("the gateway answers for %v", got)
	}
	// The gateway answers a ping by itself, so none leaves the test.
	for _, to := range []string{"192.0.2.12", "10.96.0.1", "127.0.0.1", "0.0.0.0", "198.51.100.7"} {
		echo := header.ICMPv4{8, 0, 0xf7, 0xff, 0, 0, 0, 0}
		packet := header.IPv4(slices.Concat([]byte{0x45, 0, 0, 28, 0, 0, 0, 0, 64, 1, 0, 0}, own.AsSlice(), ip(to).AsSlice(), echo))
		packet.SetChecksum(^packet.CalculateChecksum())
		must(t, qemutest.Send(c, slices.Concat(gatewayMAC[:], macOf(11), []byte{8, 0}, packet)))
		if n.isHandledByGateway(ip(to)) != (to == "198.51.100.7") {
			t.Errorf("%s is on the wrong side", to)
		}
	}
	for reply[13] != 0 { // until IPv4
		reply, err = qemutest.Receive(c)
		must(t, err)
	}
	if from := header.IPv4(reply[ethernetHeaderSize:]).SourceAddress().String(); from != "198.51.100.7" {
		t.Errorf("the gateway takes packets for %s", from)
	}
	packet := header.IPv4(reply[ethernetHeaderSize:])
	if !packet.IsChecksumValid() || !bytes.Equal(packet.Payload(), []byte{0, 0, 0xff, 0xff, 0, 0, 0, 0}) {
		t.Errorf("the answer to the ping is % x", reply)
	}
}
