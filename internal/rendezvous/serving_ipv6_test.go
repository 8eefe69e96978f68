package rendezvous_test

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"muster/internal/rendezvous"
)

// A kubelet with two addresses asks for both. It gets the IPv6 address that the spec gives to it, and no other.
func TestServingBothFamilies(t *testing.T) {
	for six, want := range map[string][]string{"fd00::1": {"csr-cp0"}, "fd00::22": {"csr-w2"}, "fd00::23": nil} {
		s := withWorkers(t)
		given := s.Addresses()
		given["cp0"+rendezvous.IPv6Suffix] = netip.MustParseAddr("fd00::1")
		given["w2"+rendezvous.IPv6Suffix] = netip.MustParseAddr("fd00::22")
		s.Addresses = func() map[string]netip.Addr { return given }
		for node, four := range map[string]string{"cp0": host("cp0").String(), "w1": w1Address, "w2": w2Address} {
			r := newServingRequest(node, four)
			r.template.IPAddresses = append(r.template.IPAddresses, net.ParseIP(six))
			r.ask(t, s)
		}
		if approved, log := answered(t, s, time.Second); !slices.Equal(approved, want) {
			t.Errorf("for %s approved are %v, and the log is\n%s", six, approved, log)
		}
	}
}
