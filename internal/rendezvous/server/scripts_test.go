package server_test

import (
	"net/http"
	"testing"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/bundle"
)

func TestScripts(t *testing.T) {
	const text = "the scripts of a test\n"
	s := open(t)
	c := call{by: s.http(nil, nil), method: http.MethodGet, path: "/v1/scripts/" + bundle.Digest([]byte(text))}
	s.want(c, http.StatusUnauthorized, rendezvous.CodeUnauthenticated)
	c.bearer = s.grant("w1")
	if a, err := s.ask(c); err != nil || a.body != text {
		t.Errorf("got %q, %v", a.body, err)
	}
	c.path = "/v1/scripts/" + bundle.Digest([]byte("those of another version"))
	s.want(c, http.StatusNotFound, rendezvous.CodeNotFound)
}
