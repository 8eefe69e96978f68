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
		file := filepath.Join(t.TempDir(), "firewall.nft")
		must(t, os.WriteFile(file, []byte(fileOf(planned[0], firewallFile)), 0o644))
		nft("-f", file) // the second table replaces the first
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
