//go:build e2e

package e2e

import (
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
)

const webAddress = gateway + ":8080" // as in test/e2e/specs/centos7.yaml

// webServer serves packages and programs to machines. It can lose a file for a while.
type webServer struct {
	files http.Handler

	mu   sync.Mutex
	lost map[string]http.HandlerFunc // what is answered in the place of the files whose path contains the key
}

// serve serves a folder until the case ends.
func serve(t testing.TB, folder string) *webServer {
	t.Helper()
	listener, err := net.Listen("tcp", webAddress)
	must(t, err)
	s := &webServer{files: http.FileServer(http.Dir(folder)), lost: map[string]http.HandlerFunc{}}
	server := &http.Server{Handler: s}
	go func() { _ = server.Serve(listener) }() // it ends with the case
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *webServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	answer := s.files.ServeHTTP
	for part, instead := range s.lost {
		if strings.Contains(r.URL.Path, part) {
			answer = instead
		}
	}
	s.mu.Unlock()
	answer(w, r)
}

// lose answers requests for files whose path contains part with instead, until found is called.
func (s *webServer) lose(part string, instead http.HandlerFunc) (found func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lost[part] = instead
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.lost, part)
	}
}

// hangUp ends a connection without an answer.
func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
