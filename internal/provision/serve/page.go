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

var pageTemplate = template.Must(template.New("index.html").Funcs(template.FuncMap{"stages": func() []string { return stageNames }}).
	ParseFS(pageFiles, "page/index.html"))

// servePage serves the status page. It accepts only loopback host names, so that a web site cannot read the page
// through DNS rebinding.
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
		s.lastPageRequest = time.Now()
		s.mu.Unlock()
		_ = pageTemplate.Execute(w, s.buildStatus(false)) // fails only if the browser has disconnected
	default:
		http.NotFound(w, r)
	}
}

// waitForPageRefresh gives an open status page, which polls every second, time to show the final state.
func (s *Server) waitForPageRefresh(ctx context.Context) {
	s.mu.Lock()
	watched := s.lastPageRequest
	s.mu.Unlock()
	sleep(ctx, time.Until(watched.Add(3*time.Second)))
}
