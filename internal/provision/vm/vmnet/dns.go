package vmnet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"muster/internal/base/panics"
)

func (n *Network) serveDNS(address netip.Addr) error {
	at := netip.AddrPortFrom(address, 53)
	packets, errUDP := n.listenUDP(at)
	streams, errTCP := n.listenTCP(at)
	if err := errors.Join(errUDP, errTCP); err != nil {
		return err
	}
	serveInBackground((&dns.Server{PacketConn: packets, Handler: n.newDNSHandler(dns.MinMsgSize)}).ActivateAndServe)
	serveInBackground((&dns.Server{Listener: streams, Handler: n.newDNSHandler(dns.MaxMsgSize)}).ActivateAndServe)
	return nil
}

// newDNSHandler returns a DNS handler with the given maximum response size, which EDNS may raise. The handler
// distinguishes NXDOMAIN from SERVFAIL, because clients retry only after SERVFAIL.
func (n *Network) newDNSHandler(room uint16) dns.HandlerFunc {
	return func(client dns.ResponseWriter, query *dns.Msg) {
		defer panics.Catch()
		if len(query.Question) != 1 {
			return
		}
		reply := new(dns.Msg).SetReply(query)
		reply.RecursionAvailable = true
		records, err := n.resolveQuestion(context.Background(), query.Question[0])
		var failure *net.DNSError
		switch {
		case err == nil:
			reply.Answer = records
		case errors.As(err, &failure) && failure.IsNotFound:
			reply.Rcode = dns.RcodeNameError
		default:
			reply.Rcode = dns.RcodeServerFailure
		}
		size := room
		if options := query.IsEdns0(); options != nil {
			size = max(room, options.UDPSize())
		}
		reply.Truncate(int(size))
		_ = client.WriteMsg(reply) // on failure, the client retries
	}
}

// resolveQuestion answers a DNS question with the host's resolver, which honors /etc/hosts and VPN domains. It returns
// no IPv6 addresses, because guests cannot reach them.
func (n *Network) resolveQuestion(ctx context.Context, q dns.Question) ([]dns.RR, error) {
	head := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET}
	switch q.Qtype {
	case dns.TypeA:
		found, err := n.lookupIPv4(ctx, q.Name)
		return toResourceRecords(found, func(a netip.Addr) dns.RR { return &dns.A{Hdr: head, A: a.AsSlice()} }), err
	case dns.TypeCNAME:
		found, err := n.resolver.LookupCNAME(ctx, q.Name)
		return []dns.RR{&dns.CNAME{Hdr: head, Target: found}}, err
	case dns.TypeMX:
		found, err := n.resolver.LookupMX(ctx, q.Name)
		return toResourceRecords(found, func(r *net.MX) dns.RR { return &dns.MX{Hdr: head, Preference: r.Pref, Mx: r.Host} }), err
	case dns.TypeNS:
		found, err := n.resolver.LookupNS(ctx, q.Name)
		return toResourceRecords(found, func(r *net.NS) dns.RR { return &dns.NS{Hdr: head, Ns: r.Host} }), err
	case dns.TypeSRV:
		_, found, err := n.resolver.LookupSRV(ctx, "", "", q.Name)
		return toResourceRecords(found, func(r *net.SRV) dns.RR {
			return &dns.SRV{Hdr: head, Priority: r.Priority, Weight: r.Weight, Port: r.Port, Target: r.Target}
		}), err
	case dns.TypeTXT:
		found, err := n.resolver.LookupTXT(ctx, q.Name)
		return toResourceRecords(found, func(text string) dns.RR { return &dns.TXT{Hdr: head, Txt: splitTXTRecord(text)} }), err
	}
	return nil, nil
}

func (n *Network) lookupIPv4(ctx context.Context, name string) ([]netip.Addr, error) {
	if address, known := n.currentConfig().Names[strings.ToLower(strings.TrimSuffix(name, "."))]; known {
		return []netip.Addr{address}, nil
	}
	found, err := n.resolver.LookupNetIP(ctx, "ip", name)
	return slices.DeleteFunc(found, func(a netip.Addr) bool { return !a.Unmap().Is4() }), err
}

func toResourceRecords[T any](found []T, record func(T) dns.RR) (all []dns.RR) {
	for _, one := range found {
		all = append(all, record(one))
	}
	return all
}

// splitTXTRecord splits text into the 255-byte strings that DNS allows. It doubles backslashes, which the dns library
// treats as escapes.
func splitTXTRecord(text string) (all []string) {
	for piece := range slices.Chunk([]byte(text), 255) {
		all = append(all, strings.ReplaceAll(string(piece), `\`, `\\`))
	}
	return all
}
