//go:build e2e

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// largeIndex has the files of machines/prebuilt/large-index.sh.
const largeIndex = build + "/large-index"

// sharedSite is a site whose machines share one uplink. Its mirror, or the caches of the script, share one faster link.
type sharedSite struct {
	uplink, lan *link
	// trust and stockImage are layers of the machines' image.
	trust, stockImage string
	// ca is the certificate of the mirror, once that is filled.
	ca string
}

// newSharedSite serves Debian's archive, and the packages and images of Prebuilt, behind the uplink.
func newSharedSite(b *testing.B, uplink *link, replays int) *sharedSite {
	c := &cluster{t: b, dir: filepath.Join(runs, b.Name())}
	archive := c.newDebianArchive(prebuilt + "/mirror/debian")
	archive.updates.releaseLargeIndex()
	s := &sharedSite{uplink: uplink, lan: newLink(1000, 200*time.Microsecond), trust: c.dir + "/trust", stockImage: archive.image}
	for _, l := range []*link{s.uplink, s.lan} {
		l.isShared = true
		l.replays = replays
	}
	files := http.NewServeMux()
	files.Handle("/", http.FileServer(http.Dir(prebuilt+"/mirror")))
	archive.addTo(files)
	certificate := s.trust + "/usr/local/share/ca-certificates/test.crt"
	must(b, os.MkdirAll(filepath.Dir(certificate), 0o755))
	serveMirror(b, gateway+":443", certificate, files, prebuiltImages...)
	trustIn(b, s.trust, plainRoot, certificate)
	return s
}

// releaseLargeIndex replaces the source's index with one of the size of Debian's.
func (s *updateSource) releaseLargeIndex() {
	t := s.c.t
	s.index = read(t, largeIndex+"/Packages")
	s.release()
	compressed := read(t, largeIndex+"/Packages.xz")
	must(t, os.WriteFile(s.folder+"/Packages.xz", []byte(compressed), 0o644))
	entry := fmt.Sprintf(" %s %d %s.xz\n", digest(t, s.folder+"/Packages.xz"), len(compressed), s.indexPath)
	must(t, os.WriteFile(s.folder+"/Release", []byte(read(t, s.folder+"/Release")+entry), 0o644))
	s.sign()
}

func (c *cluster) addMirrorToSpec() {
	whole := parse(c.t, read(c.t, c.spec()))
	settings := fmt.Sprintf("spec: {mirror: {address: %[1]s}, system: {ntp: {servers: [%[1]s]}}}", gateway)
	c.writeSpec(encode(c.t, merge(whole, parse(c.t, settings))))
}

// startMirror fills a mirror for the cluster through the uplink, and serves it behind the site's own link.
func (s *sharedSite) startMirror(c *cluster) {
	serveSiteProxy(c.t)
	c.addMirrorToSpec()
	begin := time.Now()
	c.fillMirror(s.trust, "-also", "image:"+c.system.nginx)
	fmt.Printf("gen mirror has downloaded %.0f MB in %.1f s\n", s.uplink.megabytesSince(begin), time.Since(begin).Seconds())
	s.ca = read(c.t, c.dir+"/mirror.crt")

	// The link must see the requests to replay them, so it is a reverse proxy with the mirror's key.
	const public, private = gateway + ":7481", gateway + ":7480"
	c.serveSiteMirror("-listen", private)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.ca))
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: private})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, MaxIdleConnsPerHost: 100}
	key := c.dir + "/mirror/server-" + gateway + ".pem"
	pair, err := tls.LoadX509KeyPair(key, key)
	must(c.t, err)
	listener, err := tls.Listen("tcp", public, &tls.Config{Certificates: []tls.Certificate{pair}})
	must(c.t, err)
	server := &http.Server{Handler: s.lan.wrap(proxy)}
	go func() { _ = server.Serve(listener) }() // it ends with the scenario
	c.t.Cleanup(func() { server.Close() })
}

// useMirror renders the cluster again, with the mirror of startMirror.
func (s *sharedSite) useMirror(c *cluster) {
	must(c.t, os.WriteFile(c.dir+"/mirror.crt", []byte(s.ca), 0o644))
	c.addMirrorToSpec()
	c.gen()
}

// useCaches serves upstream's files behind the site's own link until the boot ends. That is the best case of filled caches for
// apt and registries: they never ask upstream, and take no CPU time.
func (s *sharedSite) useCaches(t testing.TB) {
	s.uplink.detour.Store(s.lan)
	t.Cleanup(func() { s.uplink.detour.Store(nil) })
}

func (s *sharedSite) isReplaying() bool {
	return slices.ContainsFunc([]*link{s.uplink, s.lan}, func(l *link) bool { return l.replaying.Load() > 0 })
}
