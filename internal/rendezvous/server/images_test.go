package server_test

import (
	"net/http"
	"os"
	"testing"

	"muster/internal/rendezvous"
)

func TestImages(t *testing.T) {
	s := open(t)
	c := call{by: s.http(nil, nil), method: http.MethodPost, path: "/v1/images"}
	s.want(c, http.StatusUnauthorized, rendezvous.CodeUnauthenticated)
	c.bearer = s.grant("w1")
	if a, err := s.ask(c); err != nil || a.body != "example.com/flannel:v1\n10.0.0.1:5000/plugin:v2\n" {
		t.Errorf("got %q, %v", a.body, err)
	}
	const listed = "example.com/cilium:v1\n"
	if err := os.WriteFile(s.cniImages, []byte(listed), 0o600); err != nil {
		t.Fatal(err)
	}
	if a, err := s.ask(c); err != nil || a.body != listed {
		t.Errorf("with the first boot's list: got %q, %v", a.body, err)
	}
}
