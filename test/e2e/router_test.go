//go:build e2e

package e2e

import (
	"errors"
	"net"
	"net/netip"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// gateway6 is the gateway's address for IPv6, in the network network6.
const gateway6, network6 = "fd00:77::1", "fd00:77::/64"

// withIPv6 gives the gateway its IPv6 address until the case ends.
func withIPv6(t testing.TB) {
	t.Helper()
	run(t, "ip", "address", "add", gateway6+"/64", "dev", bridge, "nodad")
	t.Cleanup(func() { run(t, "ip", "address", "delete", gateway6+"/64", "dev", bridge) })
}

// serveDHCP gives the addresses of a range, or a single one, to whoever asks at the bridge, until the case ends.
func serveDHCP(t testing.TB, addresses ...string) {
	t.Helper()
	serveDHCPWith(t, "--dhcp-range="+addresses[0]+","+addresses[len(addresses)-1])
}

// serveDHCPWith takes the ranges and the reserved addresses as flags of dnsmasq.
func serveDHCPWith(t testing.TB, flags ...string) {
	t.Helper()
	server := exec.Command("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--interface="+bridge, "--bind-interfaces",
		"--dhcp-authoritative", "--dhcp-option=option:dns-server,"+gateway, "--dhcp-leasefile="+filepath.Join(t.TempDir(), "leases"))
	server.Args = append(server.Args, flags...)
	must(t, server.Start())
	t.Cleanup(func() {
		must(t, server.Process.Kill())
		_ = server.Wait() // it says that it was killed
	})
}

// announce lets the gateway say twice a second that it is a router, and that machines may choose addresses in a network.
func announce(t testing.TB, network string) {
	t.Helper()
	socket, err := net.ListenIP("ip6:ipv6-icmp", nil)
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	raw, err := socket.SyscallConn()
	must(t, err)
	must(t, raw.Control(func(fd uintptr) { // machines take only announcements that have passed no router
		must(t, syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IPV6, syscall.IPV6_MULTICAST_HOPS, 255))
	}))
	message := append([]byte{ // RFC 4861, 4.2 and 4.6.2
		134, 0, 0, 0, 64, 0, 0x07, 0x08, 0, 0, 0, 0, 0, 0, 0, 0, // a router for half an hour; the kernel writes the checksum
		3, 4, 64, 0xc0, 0, 0, 0x0e, 0x10, 0, 0, 0x0e, 0x10, 0, 0, 0, 0, // a /64 on this link, for an hour
	}, netip.MustParsePrefix(network).Addr().AsSlice()...)
	everybody := &net.IPAddr{IP: net.IPv6linklocalallnodes, Zone: bridge}
	go func() {
		for ; ; time.Sleep(500 * time.Millisecond) {
			// Other errors end when the first machine is plugged in.
			if _, err := socket.WriteToIP(message, everybody); errors.Is(err, net.ErrClosed) {
				return
			}
		}
	}()
}
