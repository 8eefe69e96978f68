package download

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// content has noise at its beginning and in its middle, and zeros between and at its end.
var content = func() []byte {
	data := make([]byte, 600_000)
	noise := rand.NewChaCha8([32]byte{})
	_, _ = noise.Read(data[:200_000])
	_, _ = noise.Read(data[400_000:450_000])
	return data
}()

func sum256(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// site is a web server that notes the range of each request. Its handler gets the request's number, from 0.
type site struct {
	*httptest.Server
	mu     sync.Mutex
	ranges []string
}

func serve(t *testing.T, handle func(n int, w http.ResponseWriter, r *http.Request)) *site {
	s := &site{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		s.ranges = append(s.ranges, r.Header.Get("Range"))
		n := len(s.ranges) - 1
		s.mu.Unlock()
		handle(n, w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *site) wasAsked(t *testing.T, ranges ...string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.ranges, ranges) {
		t.Errorf("the requests had the ranges %q, want %q", s.ranges, ranges)
	}
}

func whole(_ int, w http.ResponseWriter, r *http.Request) {
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}

// cut promises the whole file, and sends a part.
func cut(w http.ResponseWriter, part []byte) {
	w.Header().Set("Content-Length", fmt.Sprint(len(content)))
	_, _ = w.Write(part)
	w.(http.Flusher).Flush()
}

func isFile(t *testing.T, path string, err error, want []byte) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s has %d bytes that are not the %d wanted ones: %v", path, len(got), len(want), err)
	}
	if info, _ := os.Stat(path); info.Mode() != 0o400 {
		t.Errorf("%s has the mode %v", path, info.Mode())
	}
}

func fails(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want one with %q", err, want)
	}
}

func (c *Cache) has(pattern string) []string {
	names, _ := filepath.Glob(filepath.Join(c.Dir, pattern))
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".lock") || strings.Contains(name, "/notes/") })
}

func TestAFileIsFetchedOnce(t *testing.T) {
	for _, digest := range []string{sum256(content), fmt.Sprintf("%X", sha512.Sum512(content))} {
		s, folder := serve(t, whole), t.TempDir()
		var all sync.WaitGroup
		paths, errs := make([]string, 8), make([]error, 8)
		for i := range paths {
			all.Go(func() { paths[i], errs[i] = (&Cache{Dir: folder}).FetchByDigest(t.Context(), s.URL+"/os.img", digest) })
		}
		all.Wait()
		for i := range paths {
			isFile(t, paths[i], errs[i], content)
		}
		s.wasAsked(t, "")
	}
}

func TestADownloadGoesOnAfterABreak(t *testing.T) {
	other := bytes.Repeat([]byte("x"), 300_000)
	for name, c := range map[string]struct {
		first  []byte
		later  func(int, http.ResponseWriter, *http.Request)
		stalls bool
		ranges []string
	}{
		"cut among zeros": {content[:300_000], whole, false, []string{"", "bytes=300000-"}},
		"stalled":         {content[:300_000], whole, true, []string{"", "bytes=300000-"}},
		"other bytes":     {other, whole, false, []string{"", "bytes=300000-", ""}},
		"no ranges": {other, func(_ int, w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) },
			false, []string{"", "bytes=300000-"}},
		"another range": {other, func(n int, w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Range") != "" {
				r.Header.Set("Range", "bytes=5-")
			}
			whole(n, w, r)
		}, false, []string{"", "bytes=300000-", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			s := serve(t, func(n int, w http.ResponseWriter, r *http.Request) {
				if n > 0 {
					c.later(n, w, r)
					return
				}
				cut(w, c.first)
				if c.stalls {
					<-r.Context().Done()
				}
			})
			var told [2]int64
			cache := &Cache{Dir: t.TempDir(), Progress: func(name string, done, all int64) {
				if name == "os.img" {
					told = [2]int64{done, max(all, done)}
				}
			}}
			if c.stalls {
				cache.Client = Client{Timeout: 3 * time.Second}
			}
			path, err := cache.FetchByDigest(t.Context(), s.URL+"/os.img", sum256(content))
			isFile(t, path, err, content)
			s.wasAsked(t, c.ranges...)
			if size := int64(len(content)); told != [2]int64{size, size} {
				t.Errorf("the last progress is %v", told)
			}
		})
	}
}

func TestTheNextRunGoesOn(t *testing.T) {
	s := serve(t, func(n int, w http.ResponseWriter, r *http.Request) {
		switch {
		case n == 0:
			cut(w, content[:1000])
		case n <= maxRetries:
			w.WriteHeader(http.StatusBadGateway)
		default:
			whole(n, w, r)
		}
	})
	cache := &Cache{Dir: t.TempDir()}
	address := strings.Replace(s.URL, "//", "//user:test-password@", 1) + "/os.img"
	_, err := cache.FetchByDigest(t.Context(), address, sum256(content))
	fails(t, err, "***@")
	fails(t, err, "502 Bad Gateway; the next run resumes the download")
	if kept := cache.has("files/*"); len(kept) > 0 {
		t.Errorf("a part is kept as a file: %q", kept)
	}
	path, err := cache.FetchByDigest(t.Context(), address, sum256(content))
	isFile(t, path, err, content)
	s.wasAsked(t, append([]string{""}, slices.Repeat([]string{"bytes=1000-"}, maxRetries+1)...)...)
}

func TestARunThatWasKilledWithAWholePart(t *testing.T) {
	s, cache := serve(t, whole), &Cache{Dir: t.TempDir()}
	write(t, filepath.Join(cache.Dir, "partial", sum256(content)), content)
	path, err := cache.FetchByDigest(t.Context(), s.URL+"/os.img", sum256(content))
	isFile(t, path, err, content)
}

func TestAServerThatAlwaysBreaksOff(t *testing.T) {
	s := serve(t, func(_ int, w http.ResponseWriter, _ *http.Request) { cut(w, content[:10]) })
	_, err := (&Cache{Dir: t.TempDir()}).FetchByDigest(t.Context(), s.URL+"/os.img", sum256(content))
	fails(t, err, "only 10 bytes came: unexpected EOF; the next run resumes the download")
}

func TestAWrongDigestLeavesNothing(t *testing.T) {
	s, cache := serve(t, whole), &Cache{Dir: t.TempDir()}
	_, err := cache.FetchByDigest(t.Context(), s.URL+"/os.img", sum256(nil))
	fails(t, err, "its digest is wrong: it is "+sum256(content))
	_, err = cache.FetchByDigest(t.Context(), s.URL+"/os.img", "../indexes")
	fails(t, err, "neither SHA-256 nor SHA-512")
	s.wasAsked(t, "")
	if left := cache.has("*/*"); len(left) > 0 {
		t.Errorf("the cache has %q", left)
	}
}

func TestAnIndexWithoutItsServer(t *testing.T) {
	s := serve(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader([]int{200, 200, 404, 503}[n])
		fmt.Fprint(w, "answer ", n)
	})
	var notices []string
	cache := &Cache{Dir: t.TempDir(), Notice: func(text string) { notices = append(notices, text) }}
	for i, want := range []string{"answer 0", "answer 1", "", "answer 1", "answer 1"} {
		if i == 4 {
			s.Close()
		}
		if got, err := cache.FetchIndex(t.Context(), s.URL+"/SHA256SUMS"); string(got) != want || (err == nil) != (want != "") {
			t.Errorf("call %d: %q, %v; want %q", i, got, err, want)
		}
	}
	if len(notices) != 2 || !strings.Contains(notices[1], "no answer") || !strings.Contains(notices[1], "taking its copy of 20") {
		t.Errorf("the notices are %q", notices)
	}
	_, err := cache.FetchIndex(t.Context(), s.URL+"/other/SHA256SUMS")
	fails(t, err, "no answer")
}

func write(t *testing.T, path string, data []byte) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestAFolderInPlaceOfTheNetwork(t *testing.T) {
	s := serve(t, whole)
	cache := &Cache{Dir: t.TempDir(), OfflineDir: t.TempDir()}
	source := Source{URL: s.URL + "/13/os.img", Checksums: s.URL + "/13/SHA256SUMS"}
	write(t, filepath.Join(cache.OfflineDir, "SHA256SUMS"), []byte("of another system"))
	write(t, filepath.Join(cache.OfflineDir, "127.0.0.1/13/SHA256SUMS"), []byte(sum256(content)+"  os.img\n"))
	_, _, err := cache.FetchSource(t.Context(), source)
	fails(t, err, "put it at "+filepath.Join(cache.OfflineDir, "os.img"))
	write(t, filepath.Join(cache.OfflineDir, "os.img"), content[1:])
	_, _, err = cache.FetchSource(t.Context(), source)
	fails(t, err, "its digest is wrong")
	write(t, filepath.Join(cache.OfflineDir, "os.img"), content)
	path, _, err := cache.FetchSource(t.Context(), source)
	isFile(t, path, err, content)
	s.wasAsked(t)
}

func TestANewReleaseLeavesTheOldFile(t *testing.T) {
	s := serve(t, func(n int, w http.ResponseWriter, r *http.Request) {
		release := content[n/2:]
		if URLBaseName(r.URL.Path) == "SHA256SUMS" {
			fmt.Fprintln(w, sum256(release), "*os.img")
		} else {
			_, _ = w.Write(release)
		}
	})
	cache, source := &Cache{Dir: t.TempDir()}, Source{URL: s.URL + "/os.img", Checksums: s.URL + "/SHA256SUMS"}
	old, _, errOld := cache.FetchSource(t.Context(), source)
	newer, _, err := cache.FetchSource(t.Context(), source)
	isFile(t, old, errOld, content)
	isFile(t, newer, err, content[1:])
}
