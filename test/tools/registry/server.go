package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"

	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// server is a registry with a login of its own.
type server struct {
	// Name is the host of its URLs, and Address where it listens.
	Name, Address string
	// Certificate and Key are files. Without them the server speaks http.
	Certificate, Key string
	// Logins are USER:PASSWORD. Without any, everybody gets all images.
	Logins []string
	// Token is true if the server wants a token, as Docker Hub and Harbor do.
	Token bool
	// Images are paths with a tag.
	Images []string

	images http.Handler
	mutex  sync.Mutex
	given  []string
}

// start fills the registry and serves it until the program ends.
func (s *server) start() error {
	s.images = registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	filling := httptest.NewServer(s.images)
	defer filling.Close()
	for _, image := range s.Images {
		to, err := tagged(strings.TrimPrefix(filling.URL, "http://"), image)
		if err != nil {
			return err
		}
		contents, err := random.Image(100, 1)
		if err != nil {
			return err
		}
		if err := remote.Write(to, contents); err != nil {
			return err
		}
	}
	listener, err := net.Listen("tcp", s.Address)
	if err != nil {
		return err
	}
	web := &http.Server{Handler: s, ErrorLog: log.New(io.Discard, "", 0)}
	go func() {
		if s.Certificate == "" {
			log.Print(web.Serve(listener))
		} else {
			log.Print(web.ServeTLS(listener, s.Certificate, s.Key))
		}
	}()
	return nil
}

// tokenFor is a token that only its user gets.
func tokenFor(login string) string {
	return "token-" + base64.RawURLEncoding.EncodeToString([]byte(login))
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	user, password, _ := r.BasicAuth()
	login := user + ":" + password
	if r.URL.Path == "/token" && r.Method != http.MethodGet { // as at Harbor
		http.Error(w, "only GET", http.StatusMethodNotAllowed)
		return
	}
	if r.URL.Path == "/token" {
		if !slices.Contains(s.Logins, login) {
			http.Error(w, "no such login", http.StatusUnauthorized)
			return
		}
		_, _ = fmt.Fprintf(w, `{"token": %q}`, tokenFor(login))
		return
	}
	challenge := `Basic realm="images"`
	if s.Token {
		challenge = fmt.Sprintf(`Bearer realm="https://%s/token",service="images"`, s.Name)
		i := slices.IndexFunc(s.Logins, func(l string) bool { return r.Header.Get("Authorization") == "Bearer "+tokenFor(l) })
		login = ""
		if i >= 0 {
			login = s.Logins[i]
		}
	}
	if len(s.Logins) > 0 && !slices.Contains(s.Logins, login) {
		w.Header().Set("WWW-Authenticate", challenge)
		http.Error(w, `{"errors": [{"code": "UNAUTHORIZED", "message": "authentication required"}]}`, http.StatusUnauthorized)
		return
	}
	if strings.Contains(r.URL.Path, "/manifests/") {
		user, _, _ := strings.Cut(login, ":")
		s.note(fmt.Sprintf("%s to %q", s.Name, user))
	}
	s.images.ServeHTTP(w, r)
}

func (s *server) note(text string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if !slices.Contains(s.given, text) {
		s.given = append(s.given, text)
	}
}

// gaveTo returns the users who got a manifest since the last call.
func (s *server) gaveTo() []string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	given := s.given
	s.given = nil
	return given
}
