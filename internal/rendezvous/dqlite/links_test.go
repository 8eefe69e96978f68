//go:build libsqlite3

package dqlite

import (
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"time"
)

// exhausted is a listener whose first calls of Accept fail, as with too many open files. It sends later connections to
// taken.
type exhausted struct {
	net.Listener
	refuse int
	taken  chan net.Conn
}

func (e *exhausted) Accept() (net.Conn, error) {
	e.refuse--
	if e.refuse >= 0 {
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	conn, err := e.Listener.Accept()
	if err == nil {
		e.taken <- conn
	}
	return conn, err
}

// take returns a connection that a member accepted, after its port has failed refuse times.
func take(t *testing.T, refuse int) net.Conn {
	t.Helper()
	listener, err := listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := newLinks(Config{CA: &x509.Certificate{}, Now: time.Now, Log: slog.New(slog.DiscardHandler)}, "@nobody")
	e := &exhausted{Listener: listener, refuse: refuse, taken: make(chan net.Conn, 1)}
	l.serve(e)
	t.Cleanup(l.close)
	dialled, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dialled.Close() }) // nothing is sent, so an error means nothing
	select {
	case conn := <-e.taken:
		return conn
	case <-time.After(10 * acceptPause):
		t.Fatal("the port accepted no connection")
		return nil
	}
}

// The port still accepts connections after one call of Accept has failed. It stops when it is closed.
func TestLinksGoOnAfterTooManyFiles(t *testing.T) { take(t, 1) }

// A connection ends 11 seconds after the other member has lost its power.
func TestLinksAreKeptAlive(t *testing.T) {
	raw, err := take(t, 0).(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	check := func(level, option, want int) func(fd uintptr) {
		return func(fd uintptr) {
			if have, err := syscall.GetsockoptInt(int(fd), level, option); err != nil || have != want {
				t.Errorf("option %d of level %d is %d, %v, want %d", option, level, have, err, want)
			}
		}
	}
	err = errors.Join(
		raw.Control(check(syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 1)),
		raw.Control(check(syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE, 5)),
		raw.Control(check(syscall.IPPROTO_TCP, syscall.TCP_KEEPINTVL, 2)),
		raw.Control(check(syscall.IPPROTO_TCP, syscall.TCP_KEEPCNT, 3)))
	if err != nil {
		t.Error(err)
	}
}
