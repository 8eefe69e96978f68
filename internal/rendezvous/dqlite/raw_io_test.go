//go:build libsqlite3

package dqlite

import (
	"net"
	"testing"

	"golang.org/x/net/nettest"
)

func TestRawIO(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		a, b, err := socketPair()
		stop := func() {
			_ = a.Close() // the test may have closed them
			_ = b.Close()
		}
		return withRawIO(a), withRawIO(b), stop, err
	})
}
