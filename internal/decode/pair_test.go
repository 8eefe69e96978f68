package decode_test

import (
	"fmt"
	"net/netip"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// TestPair: a pair is its IPv4 part for all code that does not ask for more, and a walk finds all of it.
func TestPair(t *testing.T) {
	var f struct {
		decode.At
		Address decode.Value[decode.Text[netip.Addr]] `yaml:"address" example:"10.0.0.1"`
	}
	decode.Into(&f, []byte("address: 10.0.0.1,FD00:0::1\n"), &problem.List{})
	v := f.Address.V
	if got := fmt.Sprint(v, v.Parsed, v.IPv6, v.Err, v.Parts()); got != "10.0.0.1 10.0.0.1 fd00::1 <nil> [10.0.0.1 fd00::1]" {
		t.Errorf("the pair is read as %s", got)
	}
	var found any
	decode.Walk(&f, func(p decode.Part) bool {
		if value, set := p.Scalar(); set {
			found = value
		}
		return true
	})
	if found != "10.0.0.1,FD00:0::1" {
		t.Errorf("a walk finds %v", found)
	}
	for _, text := range []string{"fd00::1", "fd00::1,10.0.0.1", "10.0.0.1,", "10.0.0.1,10.0.0.2", "10.0.0.1, fd00::1",
		"10.0.0.1,::ffff:10.0.0.2", "10.0.0.1,fe80::1%eth0", "10.0.0.1,fd00::1,fd00::2"} {
		if v := decode.Parse[netip.Addr](text); v.Err == nil || v.Parsed.IsValid() || v.IPv6.IsValid() || v.String() != text {
			t.Errorf("%s is read as %#v", text, v)
		}
	}
}
