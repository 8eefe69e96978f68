package sitemirror

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"muster/internal/download"
)

const inRelease = "/debian/dists/trixie/InRelease"

func TestServesOnlyTheLock(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	server := s.serve()
	asked := len(s.Requests())
	proxy := "/v2/kube-proxy/manifests/v1.37.3"
	digest := s.lock().Files["v2/registry.k8s.io"+strings.TrimPrefix(proxy, "/v2")].Digest
	for _, c := range []struct {
		method, path string
		status       int
	}{
		{"GET", inRelease, 200}, {"HEAD", inRelease, 200}, {"GET", "/v2/", 200},
		{"GET", "/pkgs.k8s.io/core%3a/stable%3a/v1.37/deb//./InRelease", 200},
		{"HEAD", proxy + "?ns=registry.k8s.io", 200}, {"GET", proxy, 200},
		{"GET", "/v2/kube-proxy/manifests/sha256:" + digest + "?ns=registry.k8s.io", 200},
		{"GET", proxy + "?ns=quay.io", 404}, {"GET", "/v2/other/manifests/sha256:" + digest, 404}, {"GET", "/v2/_catalog", 404},
		{"GET", "/debian/pool/main/amd64/unrelated_1.0-1_amd64.deb", 404}, {"GET", "/dl.k8s.io/release/stable.txt", 404},
		{"GET", "/", 404}, {"GET", "/server-" + serverAddress + ".pem", 404}, {"GET", "/files/" + digest, 404},
		{"GET", "/../cluster.yaml", 404}, {"GET", "/debian/%2e%2e/%2e%2e/cluster.yaml", 404},
		{"PUT", inRelease, 405}, {"DELETE", proxy, 405}, {"POST", "/v2/kube-proxy/blobs/uploads/", 405},
	} {
		if response, _ := s.request(c.method, c.path); response.StatusCode != c.status {
			t.Errorf("%s %s: %s, want %d", c.method, c.path, response.Status, c.status)
		}
	}
	for method, target := range map[string]string{"GET": "https://pkgs.k8s.io" + inRelease, "CONNECT": "pkgs.k8s.io:443"} {
		response := httptest.NewRecorder()
		server.ServeHTTP(response, httptest.NewRequest(method, target, nil))
		if response.Code < 400 {
			t.Errorf("%s %s: %d", method, target, response.Code)
		}
	}
	upstream, _ := s.File("debian.example.org" + inRelease)
	if _, body := s.request("GET", inRelease); body != string(upstream) {
		t.Error("the signed index has changed")
	}
	response, body := s.request("GET", proxy)
	if header := response.Header; header.Get("Docker-Content-Digest") != "sha256:"+sum([]byte(body)) ||
		header.Get("Content-Type") != "application/vnd.oci.image.index.v1+json" {
		t.Errorf("the manifest has the headers %v", header)
	}
	if later := s.Requests()[asked:]; len(later) > 0 {
		t.Errorf("upstream was asked for %v", later)
	}
}

// The test runs each suggested command, and then expects the item from the running server.
func TestMissingItemIsReportedWithItsCommand(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.plan(debian13, "v1.37.3", "  airGapped: {hosts: [registry.example.com]}")
	s.publishOS()
	s.fill()
	s.serve()
	for _, path := range []string{"/v2/shop/manifests/2?ns=registry.example.com", "/v2/$(id)/manifests/2", "/favicon.ico",
		"/debian/dists/trixie/main/binary-amd64/Packages.xz", "/pkgs.k8s.io/core:/stable:/v1.99/deb/Release.key"} {
		s.request("GET", path)
	}
	if strings.Contains(s.logged(), "requested") {
		t.Errorf("a false alarm: %s", s.logged())
	}
	missing := map[string]string{
		"/v2/example/shop/manifests/2?ns=quay.io":                                 "image:quay.io/example/shop:2",
		"/debian/pool/main/amd64/unrelated_1.0-1_amd64.deb":                       "package:unrelated",
		"/pkgs.k8s.io/core:/stable:/v1.37/deb/amd64/kubectl_1.37.5-1.1_amd64.deb": "package:'kubectl=*1.37.5-1.1'",
	}
	for path, also := range missing {
		s.request("GET", path)
		s.request("GET", path)
		if strings.Count(s.logged(), "gen mirror -also "+also) != 1 {
			t.Errorf("%s is not reported once with %s: %s", path, also, s.logged())
		}
		s.filler.Also = append(s.filler.Also, strings.ReplaceAll(also, "'", ""))
	}
	s.fill()
	for path := range missing {
		s.await(path)
	}
}

func (s *site) await(path string) {
	s.t.Helper()
	s.awaitStatus(path, http.StatusOK)
}

func (s *site) awaitStatus(path string, status int) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if response, _ := s.request("GET", path); response.StatusCode == status {
			return
		}
	}
	s.t.Fatalf("%s does not get the status %d: %s", path, status, s.logged())
}

func TestNewLockWaitsForItsFiles(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	s.serve()
	const late = "arrives after the lock"
	lock := s.lock()
	file := lock.Files[inRelease[1:]]
	file.Digest = sum([]byte(late))
	file.Size = int64(len(late))
	lock.Files["example.com/late"] = file
	lock.Files[inRelease[1:]] = file
	must(t, lock.Write(s.filler.Dir))
	for end := time.Now().Add(time.Minute); !strings.Contains(s.logged(), "previous snapshot"); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the incomplete copy is not reported")
		}
	}
	if response, body := s.request("GET", inRelease); response.StatusCode != http.StatusOK || body == late {
		t.Errorf("the previous snapshot is gone: %s", response.Status)
	}
	must(t, os.WriteFile((&download.Cache{Dir: s.filler.Dir}).Path(file.Digest), []byte(late), 0o400))
	s.await("/example.com/late")
}
