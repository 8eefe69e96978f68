package pin_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/download"
	"muster/internal/generate"
	"muster/internal/inspect/pin"
)

const header = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
`

// TestOf: each URL without a digest is found, with the text that gen then takes.
func TestOf(t *testing.T) {
	digest := strings.Repeat("ab", 32)
	for name, c := range map[string]struct{ spec, want string }{
		"a manifest alone": {"  manifests: [https://a.example/m.yaml]\n",
			"5:15: spec.manifests[0]: {url: https://a.example/m.yaml, sha256: " + digest + "}"},
		"a manifest":      {"  manifests: [{url: https://a.example/m.yaml}]\n", "5:21: spec.manifests[0].sha256: sha256: " + digest},
		"a chart":         {"  charts: [{name: a, chart: https://a.example/a.tgz}]\n", "5:29: spec.charts[0].sha256: sha256: " + digest},
		"a pod network's": {"  cni: {cilium: {chart: https://a.example/a.tgz}}\n", "5:25: spec.cni.cilium.sha256: sha256: " + digest},
		"a chart alone": {"  cni: {calico: {chart: ./a.tgz, crds: https://a.example/a.tgz}}\n",
			"5:40: spec.cni.calico.crds: {chart: https://a.example/a.tgz, sha256: " + digest + "}"},
		"an archive": {"  images: {preload: [{url: https://a.example/a.tar}]}\n",
			"5:28: spec.images.preload[0].sha256: sha256: " + digest},
		"Helm": {"  helm: {url: https://a.example/helm.tar.gz}\n", "5:15: spec.helm.sha256: sha256: " + digest},
		"a worker's file": {"  worker: {files: [{path: /a, source: \"http://a.example/a\"}]}\n",
			"5:39: spec.worker.files[0].sha256: sha256: " + digest},
		"with a digest":        {"  files: [{path: /a, source: \"http://a.example/a\", sha256: " + digest + "}]\n", ""},
		"a file":               {"  files: [{path: /a, source: ./a}]\n", ""},
		"muster's own program": {"  rendezvous: {delivery: url, url: https://a.example/rendezvous-amd64}\n", ""},
		"a password": {"  manifests: [https://me:secret@a.example/m.yaml]\n",
			"5:15: spec.manifests[0]: {url: https://*********@a.example/m.yaml, sha256: " + digest + "}"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "cluster.yaml")
			text := header + c.spec + "  profile: debian12-containerd\n  nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]\n"
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			read, err := generate.ReadSpec(file, &problem.List{})
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, m := range pin.FindMissingDigests(read) {
				got = append(got, fmt.Sprintf("%d:%d: %s: %s", m.At.Line, m.At.Column, m.At.Path, m.FormatYAML(digest)))
			}
			if all := strings.Join(got, "\n"); all != c.want {
				t.Errorf("found\n%s, want\n%s", all, c.want)
			}
		})
	}
}

// TestPrograms: the programs of a release that gen does not know are written into kubernetes.digests, and gen then takes the spec.
func TestPrograms(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	read := func(digests string) (*generate.Result, *problem.List) {
		text := header + "  profile: flatcar-containerd\n  kubernetes: {version: v1.36.99, digests: {" + digests + "}}\n" +
			"  nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var problems problem.List
		result, err := generate.ReadSpec(file, &problems)
		if err != nil {
			t.Fatal(err)
		}
		return result, &problems
	}
	before, problems := read("")
	missing := pin.FindMissingDigests(before)
	if len(missing) < 3 || !problems.Failed() {
		t.Fatalf("%d programs lack a digest, and the spec has errors: %v", len(missing), problems.Failed())
	}
	var lines []string
	for _, m := range missing {
		lines = append(lines, m.FormatYAML(strings.Repeat("ab", 32)))
	}
	after, problems := read(strings.Join(lines, ", "))
	if left := pin.FindMissingDigests(after); len(left) > 0 || problems.Failed() {
		t.Errorf("with all digests, %v are missing, and the problems are %v", left, problems.Sorted())
	}
}

// TestDigits: a digest that YAML would read as a number is in quotes.
func TestDigits(t *testing.T) {
	for digest, want := range map[string]string{strings.Repeat("1", 64): `"` + strings.Repeat("1", 64) + `"`,
		"1e" + strings.Repeat("1", 62): `"1e` + strings.Repeat("1", 62) + `"`,
		"a" + strings.Repeat("1", 63):  "a" + strings.Repeat("1", 63)} {
		if got := (pin.MissingDigest{}).FormatYAML(digest); got != "sha256: "+want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// TestDigests fetches from servers that do what servers do.
func TestDigests(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write([]byte("text"))
	_ = w.Close()
	var asked atomic.Int32
	stop := make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("/good", func(w http.ResponseWriter, _ *http.Request) { asked.Add(1); _, _ = w.Write([]byte("good")) })
	mux.Handle("/moved", http.RedirectHandler("/good", http.StatusFound))
	mux.HandleFunc("/packed", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(packed.Bytes())
	})
	mux.HandleFunc("/large", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 2000)) })
	mux.HandleFunc("/empty", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<!DOCTYPE html><p>Log in")) })
	mux.HandleFunc("/cut", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = w.Write([]byte("some"))
	})
	mux.HandleFunc("/stalls", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("some"))
		_ = http.NewResponseController(w).Flush()
		<-stop
	})
	mux.HandleFunc("/drips", func(w http.ResponseWriter, r *http.Request) {
		for ; r.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			_, _ = w.Write([]byte("."))
			_ = http.NewResponseController(w).Flush()
		}
	})
	mux.Handle("/circle", http.RedirectHandler("/circle", http.StatusFound))
	mux.HandleFunc("/silent", func(http.ResponseWriter, *http.Request) { <-stop })
	server := httptest.NewServer(mux)
	defer server.Close()
	defer close(stop)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = closed.Close()
	sum := func(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }
	want := map[string]string{
		server.URL + "/good": sum([]byte("good")), server.URL + "/moved": sum([]byte("good")), server.URL + "/packed": sum(packed.Bytes()),
		server.URL + "/large": "larger than 1000 bytes", server.URL + "/empty": "the file is empty", server.URL + "/page": "a web page",
		server.URL + "/none": "the server answers 404 Not Found", server.URL + "/cut": "only 4 bytes came",
		server.URL + "/stalls": "stalled after 4 bytes", server.URL + "/silent": "no answer",
		server.URL + "/drips": "stalled after", server.URL + "/circle": "more than 10 times",
		"http://" + closed.Addr().String() + "/a": "no answer: ",
	}
	urls := []string{server.URL + "/good"}
	for u := range want {
		urls = append(urls, u)
	}
	fetcher := pin.Fetcher{Client: download.Client{Timeout: time.Second, MinBytesPerTimeout: 500}, MaxSize: 1000, Concurrency: 3}
	found := fetcher.FetchDigests(context.Background(), urls)
	for u, text := range want {
		got := found[u].Digest
		if found[u].Err != nil {
			got = found[u].Err.Error()
		}
		if got != text && (len(text) == 64 || !strings.Contains(got, text)) {
			t.Errorf("%s: %s, want %s", u, got, text)
		}
	}
	if n := asked.Load(); n != 2 { // by itself, and as /moved
		t.Errorf("/good was fetched %d times", n)
	}
}

// No other test here may use TLS, because Go reads the system's CAs only once.
func TestRedirectKeepsTLS(t *testing.T) {
	file := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("kind: Anything")) })
	plain, mux := httptest.NewServer(file), http.NewServeMux()
	defer plain.Close()
	mux.Handle("/file", file)
	mux.Handle("/stays", http.RedirectHandler("/file", http.StatusFound))
	mux.Handle("/leaves", http.RedirectHandler(plain.URL+"/file", http.StatusFound))
	secure := httptest.NewTLSServer(mux)
	defer secure.Close()
	ca := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", ca)
	stays, leaves := secure.URL+"/stays", secure.URL+"/leaves"
	found := pin.DefaultFetcher.FetchDigests(t.Context(), []string{stays, leaves})
	if found[stays].Err != nil || found[leaves].Digest != "" || !strings.Contains(fmt.Sprint(found[leaves].Err), "without TLS") {
		t.Errorf("found %v", found)
	}
}

// TestVersionsOfCharts: a CNI plugin is chosen by its number and the lines that gen pin prints. Machines get these digests.
func TestVersionsOfCharts(t *testing.T) {
	const calico = "https://github.com/projectcalico/calico/releases/download/"
	file, digest := filepath.Join(t.TempDir(), "cluster.yaml"), strings.Repeat("ab", 32)
	for cni, want := range map[string]string{
		"calico: {version: 3.32.1}":  "",
		"calico: {version: v3.31.2}": calico + "v3.31.2/tigera-operator-v3.31.2.tgz",
		"calico: {version: 3.33.0}": calico + "v3.33.0/crd.projectcalico.org.v1-v3.33.0.tgz " +
			calico + "v3.33.0/tigera-operator-v3.33.0.tgz",
		"cilium: {version: v1.18.4}": "https://helm.cilium.io/cilium-1.18.4.tgz",
	} {
		var lines, urls []string
		write := func() {
			text := header + "  profile: debian13-containerd\n  cni: {" + cni + "}\n  kubernetes: {digests: {" + strings.Join(lines, ", ") +
				"}}\n  nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]\n"
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write()
		var before, after problem.List
		read, err := generate.ReadSpec(file, &before)
		if err != nil || before.Failed() != (want != "") {
			t.Fatalf("%s without digests: %v, %v", cni, err, before.Sorted())
		}
		for _, m := range pin.FindMissingDigests(read) {
			lines = append(lines, m.FormatYAML(digest))
		}
		write()
		result, err := generate.FromFile(file, generate.ForTests(), &after)
		if err != nil || after.Failed() {
			t.Fatalf("%s: %v, %v", cni, err, after.Sorted())
		}
		for _, addon := range result.Machines[0].Addons {
			if addon.SHA256 == digest {
				urls = append(urls, addon.URL)
			}
		}
		if got := strings.Join(urls, " "); got != want {
			t.Errorf("%s: machines fetch %q with the spec's digests, want %q", cni, got, want)
		}
	}
}
