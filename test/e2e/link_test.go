//go:build e2e

package e2e

import (
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// siteLink is the link to the servers of serveTLS. It is nil unless the case has called useLink.
var siteLink *link

// link records what each machine downloads, and can limit its bandwidth. Registries behind a link serve compressed layers.
type link struct {
	mbit  float64       // 0 is unlimited
	delay time.Duration // of one round trip
	// isShared is true if mbit is for all machines together, and false if each has that much.
	isShared bool
	// replays is the number of imitated machines that repeat the worker's requests. replaying counts their open requests.
	replays   int
	replaying atomic.Int64
	// detour is nil, or the link that carries the requests in place of this one.
	detour atomic.Pointer[link]
	// hold runs before a request is served, and may block it. It may be nil.
	hold func(*http.Request, download)

	mu          sync.Mutex
	busyUntil   map[string]time.Time // by the machine's IP address, or "" for all
	connections map[string]bool
	downloads   []*download
	lastReplay  map[string]chan struct{} // by connection; closed when its last request has ended
}

// download is one response.
type download struct {
	client     string // an IP address
	image      string // the last word of the image's name, or "" for another file
	bytes      int
	begin, end time.Time
}

// useLink puts a link in front of the servers that the case starts afterwards.
func useLink(t testing.TB, mbit float64, delay time.Duration) *link {
	siteLink = newLink(mbit, delay)
	t.Cleanup(func() { siteLink = nil })
	return siteLink
}

func newLink(mbit float64, delay time.Duration) *link {
	return &link{mbit: mbit, delay: delay, busyUntil: map[string]time.Time{}, connections: map[string]bool{},
		lastReplay: map[string]chan struct{}{}}
}

func (l *link) wrap(next http.Handler) http.Handler {
	if l == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		carrier := cmp.Or(l.detour.Load(), l)
		carrier.replay(next, r)
		carrier.serve(next, w, r)
	})
}

// requestedImage returns the last word of the image's name, or "" for another file.
func requestedImage(r *http.Request) string {
	if !strings.HasPrefix(r.URL.Path, "/v2/") {
		return ""
	}
	return path.Base(path.Dir(path.Dir(r.URL.Path)))
}

func (l *link) serve(next http.Handler, w http.ResponseWriter, r *http.Request) {
	client, _, _ := net.SplitHostPort(r.RemoteAddr) // the server has set it
	d := &download{client: client, image: requestedImage(r), begin: time.Now(), end: time.Now()}
	roundTrips := 1
	if d.image != "" {
		roundTrips++ // public registries demand a token for a manifest, and redirect a request for a layer
	}
	l.mu.Lock()
	if !l.connections[r.RemoteAddr] {
		l.connections[r.RemoteAddr] = true
		roundTrips += 2 // for TCP and TLS
	}
	l.downloads = append(l.downloads, d)
	request := *d
	l.mu.Unlock()
	if l.hold != nil {
		l.hold(r, request)
	}
	time.Sleep(time.Duration(roundTrips) * l.delay)
	next.ServeHTTP(linkWriter{w, l, d}, r)
}

// replay repeats a request of the worker for each imitated machine, after that machine's earlier requests on the same
// connection. It skips the image of the one pod that the benchmark starts.
func (l *link) replay(next http.Handler, r *http.Request) {
	client, port, _ := net.SplitHostPort(r.RemoteAddr) // the server has set it
	if client != workerAddress || requestedImage(r) == "nginx" {
		return
	}
	for i := range l.replays {
		repeated := r.Clone(context.Background())
		repeated.RemoteAddr = fmt.Sprintf("replay%d:%s", i, port)
		ended := make(chan struct{})
		l.mu.Lock()
		previous := l.lastReplay[repeated.RemoteAddr]
		l.lastReplay[repeated.RemoteAddr] = ended
		l.mu.Unlock()
		l.replaying.Add(1)
		go func() {
			defer l.replaying.Add(-1)
			defer close(ended)
			if previous != nil {
				<-previous
			}
			l.serve(next, &httptest.ResponseRecorder{}, repeated) // without a Body, it discards the response
		}()
	}
}

// linkWriter sends a response at the speed of the link, which all connections of a machine share.
type linkWriter struct {
	http.ResponseWriter
	link     *link
	download *download
}

func (w linkWriter) Write(p []byte) (int, error) {
	l := w.link
	queue := w.download.client
	if l.isShared {
		queue = ""
	}
	l.mu.Lock()
	start := l.busyUntil[queue]
	if earliest := time.Now().Add(-50 * time.Millisecond); start.Before(earliest) { // makes up for a late wake-up
		start = earliest
	}
	end := start
	if l.mbit > 0 {
		end = start.Add(time.Duration(float64(len(p)) * 8 / l.mbit * float64(time.Microsecond)))
	}
	l.busyUntil[queue] = end
	w.download.bytes += len(p)
	w.download.end = time.Now()
	l.mu.Unlock()
	time.Sleep(time.Until(end))
	return w.ResponseWriter.Write(p)
}

// downloadsOf returns the downloads of a machine that began in the given period.
func (l *link) downloadsOf(client string, from, to time.Time) []download {
	l.mu.Lock()
	defer l.mu.Unlock()
	var found []download
	for _, d := range l.downloads {
		if d.client == client && d.begin.After(from) && d.begin.Before(to) {
			found = append(found, *d)
		}
	}
	return found
}

// megabytesSince returns the size of all machines' downloads that began after a time.
func (l *link) megabytesSince(from time.Time) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	total := 0
	for _, d := range l.downloads {
		if d.begin.After(from) {
			total += d.bytes
		}
	}
	return float64(total) / 1e6
}

func totalBytes(downloads []download) int {
	total := 0
	for _, d := range downloads {
		total += d.bytes
	}
	return total
}

// imagesIn returns the sorted names of the images of which something was transferred.
func imagesIn(downloads []download) []string {
	var images []string
	for _, d := range downloads {
		if d.image != "" && d.bytes > 0 {
			images = append(images, d.image)
		}
	}
	slices.Sort(images)
	return slices.Compact(images)
}

// compressedLayer returns a layer in gzip format. Later runs reuse the file.
func compressedLayer(t testing.TB, layer *io.SectionReader) *io.SectionReader {
	t.Helper()
	sum := sha256.New()
	_, err := io.Copy(sum, fromStart(layer))
	must(t, err)
	name := fmt.Sprintf("%s/compressed-layers/%x.gz", build, sum.Sum(nil))
	if _, err := os.Stat(name); err != nil {
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		partial, err := os.CreateTemp(filepath.Dir(name), "partial")
		must(t, err)
		compressor, err := gzip.NewWriterLevel(partial, gzip.BestSpeed)
		must(t, err)
		_, err = io.Copy(compressor, fromStart(layer))
		must(t, err)
		must(t, compressor.Close())
		must(t, partial.Close())
		must(t, os.Rename(partial.Name(), name))
	}
	file, err := os.Open(name)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	info, err := file.Stat()
	must(t, err)
	return io.NewSectionReader(file, 0, info.Size())
}
