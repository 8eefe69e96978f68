package drift

import (
	"testing"

	"muster/internal/decode"
)

func TestIsSameAt(t *testing.T) {
	both := decode.Objects([]byte(`
{data: {a: x, a.b: x, c.d: x}, ports: [{port: 53, protocol: UDP, to: 1}, {port: 53, protocol: TCP, to: 2}]}
---
{data: {a: x, a.b: z, c.d: x}, ports: [{port: 53, protocol: TCP, to: 2}, {port: 53, protocol: UDP, to: 3}]}`))
	for field, want := range map[string]bool{
		".data.a": true, ".data.a.b": false, ".data.c.d": true, ".data": false, ".missing": false, ".ports[port=1]": false,
		`.ports[port=53,protocol="TCP"].to`: true, `.ports[port=53,protocol="UDP"].to`: false,
	} {
		if got := isEqualAtField(both[0], both[1], field); got != want {
			t.Errorf("%s: %v, want %v", field, got, want)
		}
	}
}
