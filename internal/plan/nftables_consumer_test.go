//go:build consumers

package plan

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

// reaches reports whether the machine can connect to a port of another one, which listens there.
func (h *host) reaches(other *host, address string, port int, limit time.Duration) (reached bool) {
	h.t.Helper()
	other.inside(func() {
		listener, err := net.Listen("tcp", net.JoinHostPort(address, strconv.Itoa(port)))
		must(h.t, err)
		defer listener.Close()
		h.inside(func() {
			if connection, err := net.DialTimeout("tcp", listener.Addr().String(), limit); err == nil {
				reached = true
				connection.Close()
			}
		})
	})
	return reached
}

// load gives rules to the machine's nft.
func (h *host) load(rules string) {
	h.t.Helper()
	file := filepath.Join(h.t.TempDir(), "rules.nft")
	must(h.t, os.WriteFile(file, []byte(rules), 0o644))
	run(h.t, "ip", "netns", "exec", h.namespace, "nft", "-f", file)
}

// TestNftables: the real nft loads the table of firewall: ports. It lets in what it should by both families, and leaves other tables.
func TestNftables(t *testing.T) {
	all := hosts(t, virtualIPSpec(1), 2)
	plane, neighbour, stranger := all[0], all[1], all[2]
	for i, h := range all {
		run(t, "ip", "-n", h.namespace, "address", "add", fmt.Sprintf("fd00:99::%d/64", i+1), "dev", "lan0", "nodad")
	}
	nft := func(args ...string) {
		run(t, append([]string{"ip", "netns", "exec", plane.namespace, "nft"}, args...)...)
	}
	nft("add", "table", "ip", "kube-proxy")
	people, machines := []int{22, 6443, 7443, 9100, 30080}, []int{2379, 7444, 10250}
	for _, trusted := range []string{"", `, firewallTrusted: [10.99.0.2/32, "fd00:99::2/128"]`} {
		planned, _ := planned(t, small+"  kubernetes: {networking: {serviceSubnet: 10.96.0.0/16}}\n"+
			"  cni: {cilium: {values: {encryption: {enabled: true, type: ipsec}}}}\n"+
			"  system: {firewall: ports, firewallPorts: [9100/tcp, 9000-9001/sctp, 9002/dccp]"+trusted+"}\n")
		plane.load(fileOf(planned[0], firewallFile)) // the second table replaces the first
		for _, address := range []string{"10.99.0.1", "fd00:99::1"} {
			want := func(from *host, open bool, ports ...int) {
				limit := map[bool]time.Duration{true: time.Minute, false: 300 * time.Millisecond}[open]
				for _, port := range ports {
					if from.reaches(plane, address, port, limit) != open {
						t.Errorf("%s: %s reaches port %d of %s: %t", trusted, from.address, port, address, !open)
					}
				}
			}
			want(stranger, true, people...)
			want(stranger, trusted == "", machines...)
			want(stranger, false, 111)
			want(neighbour, true, machines...)
			want(neighbour, trusted != "", 111)
			want(plane, true, 111)
		}
		if !plane.reaches(stranger, stranger.address, 111, time.Minute) {
			t.Error("the machine gets no answers")
		}
	}
	nft("list", "table", "ip", "kube-proxy")
}

// TestVRRPOnlyFromControlPlanes: the table lets no other machine talk to keepalived, not even one of a trusted network.
func TestVRRPOnlyFromControlPlanes(t *testing.T) {
	all := hosts(t, virtualIPSpec(2), 1)
	plane, peer, worker := all[0], all[1], all[2]
	for _, trusted := range []string{"", ", firewallTrusted: [10.99.0.0/24]"} {
		machines, _ := planned(t, virtualIPSpec(2)+"  system: {firewall: ports"+trusted+"}\n")
		plane.load(fileOf(machines[0], firewallFile))
		var listener net.PacketConn
		var err error
		plane.inside(func() { listener, err = net.ListenPacket("ip4:"+vrrp, plane.address) })
		must(t, err)
		defer listener.Close()
		for from, limit := range map[*host]time.Duration{peer: time.Minute, worker: 300 * time.Millisecond} {
			from.inside(func() {
				connection, err := net.Dial("ip4:"+vrrp, plane.address)
				must(t, err)
				defer connection.Close()
				_, err = connection.Write([]byte("advertisement"))
				must(t, err)
			})
			must(t, listener.SetDeadline(time.Now().Add(limit)))
			if _, _, err := listener.ReadFrom(make([]byte, 100)); (err == nil) != (from == peer) {
				t.Errorf("%s: VRRP from %s: %v", trusted, from.address, err)
			}
		}
	}
}
