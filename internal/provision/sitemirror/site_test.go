package sitemirror

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/internal/download/snapshot"
	"muster/internal/generate"
	"muster/internal/inspect/online"
	"muster/internal/plan/mirror"
	"muster/test/support/publishertest"
)

const (
	debian13          = "debian13-containerd"
	serverAddress     = "192.168.31.5"
	serverURL         = "https://" + serverAddress + ":7481"
	firstControlPlane = "10.0.0.11"
	// binary stands for every binary whose digest a profile pins.
	binary = "a binary, only for tests"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sum(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

// site is upstream, a spec with a mirror, and the mirror's server.
type site struct {
	*publishertest.Publishers
	t      testing.TB
	folder string
	images *publishertest.Images
	filler Filler
	result *generate.Result
	// address is the spec's mirror.address, and listening the server's real one.
	address, listening string
	// mac is more fields of the worker.
	mac          string
	controlPlane string

	mutex sync.Mutex
	log   []string
}

func newSite(t testing.TB) *site {
	s := &site{Publishers: publishertest.NewPublishers(t, 35, 36, 37), t: t, folder: t.TempDir(), images: &publishertest.Images{},
		address: serverAddress, controlPlane: firstControlPlane}
	s.ImagesWithLayers(s.images)
	for _, host := range []string{"cdn.dl.k8s.io", "release-assets.githubusercontent.com"} {
		s.Handle(host, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, binary) })
	}
	s.filler = Filler{Dir: filepath.Join(s.folder, "mirror"), Upstreams: map[string]string{"debian": publishertest.DebianMirror},
		Notice: func(text string) { t.Log(text) },
		Checker: online.Checker{Limits: online.ThoroughLimits, Network: online.Network{Dial: s.Dial, Roots: s.Roots()},
			Now: publishertest.Created.Add(time.Hour)}}
	s.filler.Checker.IdleTimeout = time.Minute
	s.filler.Checker.RetryInterval = 0
	return s
}

func (s *site) write(name, text string) {
	must(s.t, os.WriteFile(filepath.Join(s.folder, name), []byte(text), 0o600))
}

// plan renders a spec with the test's keys and digests in place of upstream's.
func (s *site) plan(profile, version, more string) {
	s.t.Helper()
	must(s.t, Prepare(s.filler.Dir))
	_, err := EnsureCertificate(s.filler.Dir, filepath.Join(s.folder, "mirror.crt"), netip.MustParseAddr(s.address))
	must(s.t, err)
	s.write("cluster.yaml", `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: `+profile+`
  kubernetes: {version: `+version+`}
  mirror: {address: `+s.address+`}
`+more+`
  nodes:
    - {name: cp1, role: control-plane, address: `+s.controlPlane+`}
    - {name: w1, role: worker, address: 10.0.0.21`+s.mac+`}
`)
	var problems problem.List
	s.result, err = generate.FromFile(filepath.Join(s.folder, "cluster.yaml"), generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		s.t.Fatal(err, problems.Sorted())
	}
	for _, m := range s.result.Machines {
		digests := m.Variables()["BINARY_DIGESTS"]
		for i, f := range m.Config.Files {
			contents := s.Pin(f.Contents)
			for _, digest := range digests {
				contents = bytes.ReplaceAll(contents, []byte(digest), []byte(sum([]byte(binary))))
			}
			m.Config.Files[i].Contents = contents
		}
	}
}

// publishOS serves the OS of the planned spec, with the packages that its machines install, and more.
func (s *site) publishOS(more ...string) { s.publishOSWith(nil, more...) }

// publishOSWith also takes the requirement of each RPM that has one.
func (s *site) publishOSWith(requires map[string]string, more ...string) {
	m := s.result.Machines[0]
	architecture := m.Target.Architecture.V
	image, _ := m.Profile.Image.Sources.Get(architecture)
	if m.Profile.Packages.Manager.V == "yum" {
		architecture = mirror.RPMArchitectures[architecture]
	}
	packages := slices.Clone(more)
	for _, name := range slices.Concat(m.Variables()["PACKAGES_BASE"], m.Variables()["PACKAGES_RUNTIME"],
		[]string{"libcurl", "udev", "unrelated"}) {
		if name != "containerd.io" && !strings.ContainsAny(name, "=*") {
			packages = append(packages, name+" 1.0-1 "+architecture)
		}
	}
	s.OS(image, architecture, publishertest.Repository{Packages: packages, Fields: "Acquire-By-Hash: yes\n",
		Requires: requires, Control: map[string]string{"curl": "Depends: libcurl (>= 1.0)\n"}}, "curl", "udev")
}

func (s *site) fill() Summary {
	s.t.Helper()
	summary, err := s.filler.Fill(context.Background(), s.result)
	must(s.t, err)
	return summary
}

// fillLacks expects a fill to name exactly these items.
func (s *site) fillLacks(sorted ...string) {
	s.t.Helper()
	_, err := s.filler.Fill(context.Background(), s.result)
	unavailable, _ := errors.AsType[UnavailableError](err)
	if !slices.Equal(slices.Sorted(maps.Keys(unavailable)), sorted) {
		s.t.Fatalf("got %v, want %q", err, sorted)
	}
}

func plannedSite(t testing.TB, profile, more string) *site {
	s := newSite(t)
	s.plan(profile, "v1.37.3", more)
	s.publishOS()
	return s
}

func filledSite(t testing.TB) *site {
	s := plannedSite(t, debian13, "")
	s.fill()
	return s
}

func (s *site) lock() *snapshot.Lock {
	lock, err := snapshot.Read(s.filler.Dir)
	must(s.t, err)
	return lock
}

// has reports whether a file of the lock has a name that begins with a text.
func (s *site) has(name string) bool {
	return slices.ContainsFunc(allFiles(s.lock()), func(f snapshot.File) bool { return strings.HasPrefix(f.Name, name) })
}

// start runs the server until the test ends, and returns the error with which it refuses to start.
func (s *site) start() (*Server, error) {
	listening := make(chan net.Addr, 1)
	server := &Server{Dir: s.filler.Dir, Listen: "127.0.0.1:0", Now: time.Now, OnListening: func(a net.Addr) { listening <- a },
		Log: func(text string) {
			s.mutex.Lock()
			defer s.mutex.Unlock()
			s.log = append(s.log, text)
		}}
	if netip.MustParseAddr(s.address).IsLoopback() {
		server.Listen = ""
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.t.Cleanup(cancel)
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()
	select {
	case err := <-ended:
		return nil, err
	case address := <-listening:
		s.listening = address.String()
		s.t.Cleanup(func() {
			cancel()
			must(s.t, <-ended)
		})
		return server, nil
	}
}

func (s *site) serve() *Server {
	s.t.Helper()
	server, err := s.start()
	must(s.t, err)
	return server
}

func (s *site) logged() string {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return strings.Join(s.log, "\n")
}

// dialInside reaches only the mirror, as a machine at the site does.
func (s *site) dialInside(ctx context.Context, network, address string) (net.Conn, error) {
	if address != s.address+":7481" {
		s.t.Errorf("%s is outside the site", address)
		return nil, net.ErrClosed
	}
	return new(net.Dialer).DialContext(ctx, network, s.listening)
}

// check is gen check -online inside the site. It returns the errors and warnings.
func (s *site) check() (found []string) {
	checker := s.filler.Checker
	checker.Network = online.Network{Dial: s.dialInside, Roots: x509.NewCertPool()}
	var problems problem.List
	checker.CheckSpec(context.Background(), s.result, &problems)
	for _, p := range problems.Sorted() {
		if p.Severity != problem.Notice {
			found = append(found, p.Message+"; "+p.Instead)
		}
	}
	return found
}

func (s *site) checkPasses() {
	s.t.Helper()
	if found := s.check(); found != nil {
		s.t.Errorf("the check finds %q", found)
	}
}

// canPull requests all parts of an image from the server.
func (s *site) canPull(registry, repository, tag, architecture string) {
	s.t.Helper()
	get := func(part string) string {
		response, body := s.request(http.MethodGet, "/v2/"+repository+"/"+part+"?ns="+registry)
		if response.StatusCode != http.StatusOK {
			s.t.Fatalf("%s of %s: %s", part, repository, response.Status)
		}
		return body
	}
	listed := regexp.MustCompile(`(sha256:\w+)","size":\d+,"platform":{"os":"linux","architecture":"` + architecture)
	manifest := get("manifests/" + listed.FindStringSubmatch(get("manifests/" + tag))[1])
	for _, digest := range digestReferencePattern.FindAllString(manifest, -1) {
		get("blobs/" + digest)
	}
}

func (s *site) client() *http.Client {
	ca, err := os.ReadFile(filepath.Join(s.folder, "mirror.crt"))
	must(s.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &http.Client{Transport: &http.Transport{DialContext: s.dialInside, TLSClientConfig: &tls.Config{RootCAs: roots},
		DisableKeepAlives: true}}
}

func (s *site) request(method, path string) (*http.Response, string) {
	s.t.Helper()
	request, err := http.NewRequest(method, serverURL+path, nil)
	must(s.t, err)
	response, err := s.client().Do(request)
	must(s.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(s.t, err)
	return response, string(body)
}
