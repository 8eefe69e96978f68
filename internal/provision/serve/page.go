package serve

import (
	"context"
	"embed"
	"html/template"
	"net/http"
	"net/url"
	"time"
)

//go:embed page
var pageFiles embed.FS

var page = template.Must(template.New("index.html").Funcs(template.FuncMap{"stages": func() []string { return stages }}).
	ParseFS(pageFiles, "page/index.html"))

// servePage answers only under the names of this computer, so that no web site can read the page by giving its own name
// the address 127.0.0.1.
func (s *Server) servePage(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'")
	w.Header().Set("Cache-Control", "no-store")
	switch host := (&url.URL{Host: r.Host}).Hostname(); {
	case host != "127.0.0.1" && host != "localhost" && host != "::1":
		http.Error(w, "ask for 127.0.0.1 or localhost", http.StatusMisdirectedRequest)
	case r.URL.Path == "/page.css" || r.URL.Path == "/page.js":
		http.ServeFileFS(w, r, pageFiles, "page"+r.URL.Path)
	case r.URL.Path == "/":
		s.mu.Lock()
		s.watched = time.Now()
		s.mu.Unlock()
		_ = page.Execute(w, s.status(false)) // the browser has gone
	default:
		http.NotFound(w, r)
	}
}

// letPageSee gives an open page, which asks every second, the time to show the end.
func (s *Server) letPageSee(ctx context.Context) {
	s.mu.Lock()
	watched := s.watched
	s.mu.Unlock()
	sleep(ctx, time.Until(watched.Add(3*time.Second)))
}
