package client

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"testing"

	"muster/internal/rendezvous"
)

func messageOf(t *testing.T, err error) string {
	t.Helper()
	var e *rendezvous.Error
	if !errors.As(err, &e) || e.Code != rendezvous.CodeUnavailable {
		t.Fatalf("got %v, want an error that lets the caller try again", err)
	}
	return e.Message
}

// QEMU's forwarded port takes connections while the machine boots, and ends them in one of two ways.
func TestClosedConnectionsHaveOneText(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for i := 0; ; i++ {
			connection, err := listener.AcceptTCP()
			if err != nil {
				return
			}
			_, _ = connection.Read(make([]byte, 1<<16))
			_ = connection.SetLinger(i%2 - 1) // 0 resets it
			connection.Close()
		}
	}()
	server := listener.Addr().String()
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS13}}}
	for range 4 {
		response, err := web.Get("https://" + server)
		if err == nil {
			response.Body.Close()
			t.Fatal("it answers")
		}
		want := server + " cannot be reached: it closes the connection without an answer"
		if got := messageOf(t, unreached(server, err)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMessageLacksTheOwnPort(t *testing.T) {
	err := &url.Error{Op: "Get", URL: "https://cp1:7443/", Err: &net.OpError{Op: "read", Net: "tcp",
		Source: &net.TCPAddr{Port: 47506}, Addr: &net.TCPAddr{Port: 7443}, Err: os.ErrDeadlineExceeded}}
	if got, want := messageOf(t, unreached("cp1:7443", err)), "cp1:7443 cannot be reached: i/o timeout"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
