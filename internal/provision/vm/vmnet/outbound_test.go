package vmnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// The test plays the host's network, so only the connection to its own server is made.
func TestSilentServersStallNoOtherConnection(t *testing.T) {
	server, err := net.Listen("tcp4", "127.0.0.1:0")
	must(t, err)
	defer server.Close()
	serveInBackground(func() error {
		return acceptConnections(server, func(c net.Conn) {
			fmt.Fprint(c, "the proxy")
			c.Close()
		})
	})
	n := start(t, Config{Relays: map[netip.AddrPort]string{netip.MustParseAddrPort("198.51.100.7:3128"): server.Addr().String()}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pending := make(chan string, maxPendingConnections)
	n.dialHost = func(network, address string, _ time.Duration) (net.Conn, error) {
		if address == server.Addr().String() {
			return net.Dial(network, address)
		}
		pending <- address
		<-ctx.Done()
		return nil, os.ErrDeadlineExceeded
	}
	g, _ := guest(t, n, 11)
	for i := range 100 {
		go func() { _, _ = g.Dial(ctx, "tcp", fmt.Sprint("198.51.100.7:", 4000+i)) }()
		select {
		case <-pending:
		case <-ctx.Done():
			t.Fatalf("the gateway tries only %d connections at once", i)
		}
	}
	if got := read(g.Dial(ctx, "tcp", "198.51.100.7:3128")); got != "the proxy" {
		t.Error(got)
	}
}

func TestAnswersOfHostsResolver(t *testing.T) {
	zone := map[uint16]string{dns.TypeA: "A\t192.0.2.7", dns.TypeMX: "MX\t5 mail.test.", dns.TypeNS: "NS\tns.test.",
		dns.TypeSRV: "SRV\t1 2 3 srv.test.", dns.TypeTXT: "TXT\t\"" + strings.Repeat("x", 255) + `" "a\\b"`}
	upstream, err := net.ListenPacket("udp4", "127.0.0.1:0")
	must(t, err)
	defer upstream.Close()
	serveInBackground((&dns.Server{PacketConn: upstream, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		reply.RecursionAvailable = true
		switch q := query.Question[0]; {
		case q.Name == "missing.test.":
			reply.Rcode = dns.RcodeNameError
		case q.Name == "vpn.test.":
			reply.Rcode = dns.RcodeRefused
		case zone[q.Qtype] != "":
			record, _ := dns.NewRR(q.Name + " " + zone[q.Qtype])
			reply.Answer = []dns.RR{record}
		}
		_ = w.WriteMsg(reply)
	})}).ActivateAndServe)
	n := start(t, Config{})
	n.resolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", upstream.LocalAddr().String())
	}}
	g, _ := guest(t, n, 11)
	c, err := g.Dial(t.Context(), "tcp", "192.0.2.1:53")
	must(t, err)
	ask := func(name string, kind uint16, want string) {
		reply, _, err := (&dns.Client{Timeout: time.Minute}).ExchangeWithConn(new(dns.Msg).SetQuestion(name, kind), &dns.Conn{Conn: c})
		must(t, err)
		if !strings.Contains(reply.String(), want) {
			t.Errorf("want %s, got:\n%s", want, reply)
		}
	}
	for kind, want := range zone {
		ask("known.test.", kind, want)
	}
	ask("known.test.", dns.TypeAAAA, "NOERROR")
	ask("missing.test.", dns.TypeA, "NXDOMAIN")
	ask("vpn.test.", dns.TypeA, "SERVFAIL")
}
