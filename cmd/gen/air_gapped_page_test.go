//go:build linux

package main

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"muster/internal/base/problem"
	"muster/profiles"
	"muster/test/support/publishertest"
)

// mirrorSite is a directory with the spec of docs/boot/air-gapped.md, in which gen reaches only the imitated publishers.
type mirrorSite struct {
	*publishertest.Publishers
	t        *testing.T
	dir      string
	env      []string
	contents *publishertest.Images
}

func newMirrorSite(t *testing.T) *mirrorSite {
	page, err := os.ReadFile("../../docs/boot/air-gapped.md")
	if err != nil {
		t.Fatal(err)
	}
	setting := regexp.MustCompile("(?s)```yaml\nspec:\n(.*?)```").FindSubmatch(page)[1]
	s := &mirrorSite{Publishers: publishertest.NewPublishers(t, 37), t: t, dir: t.TempDir(), contents: &publishertest.Images{}}
	s.ImagesWithLayers(s.contents)
	for name, text := range map[string]string{"ca.pem": string(s.CA), "cluster.yaml": `apiVersion: muster/v1
kind: Cluster
metadata: {name: rack}
spec:
  profile: debian13-containerd
  kubernetes: {version: v1.37.3}
  nodes: [{name: cp1, role: control-plane, address: 192.168.31.130}]
  packages:
    repositories:
      - name: kubernetes
        baseURL: "https://pkgs.k8s.io/core:/stable:/v1.37/deb/"
        gpgKeys: [{url: "https://pkgs.k8s.io/core:/stable:/v1.37/deb/Release.key", fingerprint: "` + s.Kubernetes.Fingerprint() + `"}]
` + string(setting)} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	proxy := "http://" + s.Proxy("")
	s.env = []string{"HTTPS_PROXY=" + proxy, "HTTP_PROXY=" + proxy, "NO_PROXY=", "no_proxy=", "SSL_CERT_FILE=" + s.dir + "/ca.pem",
		"TEST_PROXY_PORT=" + proxy[strings.LastIndex(proxy, ":")+1:]}
	file, text, _ := profiles.Find("debian13-containerd")
	profile := profiles.Resolve(text, file, &problem.List{}).Parse(&problem.List{})
	image, _ := profile.Image.Sources.Get("amd64")
	var packages []string
	for _, name := range strings.Fields(s.run(0, withoutMirror+"gen list packages -spec - 2>/dev/null")) {
		if !strings.HasPrefix(name, "kube") {
			packages = append(packages, name+" 1.0-1 amd64")
		}
	}
	s.OS(image, "amd64", publishertest.Repository{Packages: packages}, "curl")
	return s
}

func (s *mirrorSite) command(line string) *exec.Cmd {
	bash := exec.Command("bash", "-c", strings.ReplaceAll(line, "gen mirror", "gen-with-proxy mirror"))
	bash.Dir = s.dir
	bash.Env = append(os.Environ(), s.env...)
	return bash
}

func (s *mirrorSite) run(want int, line string) string {
	s.t.Helper()
	bash := s.command(line)
	out, _ := bash.CombinedOutput()
	if code := bash.ProcessState.ExitCode(); code != want {
		s.t.Fatalf("%s: exit code %d, want %d\n%s", line, code, want, out)
	}
	return string(out)
}

const (
	fillCommand   = "gen mirror -upstream debian=" + publishertest.DebianMirror
	withoutMirror = "sed /mirror:/,+1d cluster.yaml | "
	// withPrivateLayer pipes in a part of the spec, which makes that part private.
	withPrivateLayer = `echo '{spec: {files: [{path: /opt/a, source: "https://files.example.com/only-for-tests", sha256: ` +
		`"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}]}}' | gen mirror -spec cluster.yaml -spec -`
)

func TestAirGappedPage(t *testing.T) {
	t.Parallel()
	s := newMirrorSite(t)
	for _, step := range []struct {
		code       int
		line, says string
	}{
		{1, "gen check", "run gen mirror, which creates it"},
		{2, "gen mirror -also redis", "image:NAME"},
		{2, "gen mirror -serve -update", "without -serve"},
		{2, "gen mirror -upstream debian=https://me:only-for-tests@example.com/", "no login"},
		{3, "gen mirror -serve", "has no mirror.lock"},
		{3, fillCommand + " -also package:a -also package:b", "(?s)created mirror.crt.*\n  a: .*\n  b: "},
		{0, fillCommand + " -also image:redis:8", `images +11 `},
		{0, "gen mirror -update -json", `"added":\s*{\s*"items":\s*0`},
		{3, withPrivateLayer, `spec.files\[0\].source is in a private spec file(?s:.*)-publish\s+url:`},
		{0, withPrivateLayer + " -skip https://files.example.com/only-for-tests", "except what you have skipped"},
		{3, "gen mirror -withdraw image:redis:9", "nothing with this name"},
		{0, "gen mirror -also image:redis:9 && gen mirror -withdraw image:redis:9", "removed 1 item"},
		{0, "mkdir other same && sed 's/rack/other/; s/31.5$/32.5/' cluster.yaml >other/cluster.yaml && " +
			"sed s/rack/same/ cluster.yaml >same/cluster.yaml", ""},
		{3, "cd other && gen mirror -dir ../mirror", "also serves the cluster rack"},
		{0, "cd other && " + fillCommand, "created mirror.crt"},
		{0, "cd same && gen mirror -dir ../mirror", "added 0 items"},
		{0, "gen check && test ! -e cluster.secrets && gen render", ""},
		{3, "MUSTER_CACHE=mirror gen prune -delete", "directory of gen mirror"},
		{0, "mkdir site && cp -r mirror site/ && chmod -R a-w site", ""},
		{1, withoutMirror + "gen mirror -spec -", "the spec has no mirror"},
	} {
		if said := s.run(step.code, step.line); !regexp.MustCompile(step.says).MatchString(said) {
			t.Errorf("%s says:\n%s", step.line, said)
		}
	}
	defer s.run(0, "chmod -R u+w site")
	server := s.command("cd site && exec gen mirror -serve -listen 127.0.0.1:0")
	stderr, err := server.StderrPipe()
	if err != nil || server.Start() != nil {
		t.Fatal("cannot start the server", err)
	}
	defer server.Process.Kill()
	var address string
	for lines := bufio.NewScanner(stderr); address == "" && lines.Scan(); {
		_, address, _ = strings.Cut(lines.Text(), "serving at https://")
	}
	s.run(0, "curl -fsS --noproxy '*' --cacert mirror.crt --connect-to ::"+address+
		" https://192.168.31.5:7481/v2/library/redis/manifests/8")
	if err := server.Process.Signal(syscall.SIGTERM); err != nil || server.Wait() != nil {
		t.Errorf("the server ends with %v, %v", server.ProcessState, err)
	}
}

// gen is killed while a layer is all that the new lock still waits for.
func TestMirrorResumesAfterAKill(t *testing.T) {
	t.Parallel()
	s := newMirrorSite(t)
	s.run(0, fillCommand)
	lock := s.run(0, "cat mirror/mirror.lock")
	layer := bytes.Repeat([]byte("a layer\n"), 1<<19)
	digest := fmt.Sprintf("%x", sha256.Sum256(layer))
	s.contents.Layer = func(string, string) (string, []byte) { return "application/x-tar", layer }
	var stalls atomic.Bool
	stalls.Store(true)
	s.Registry("blobs.example.com", publishertest.Registry{Contents: s.contents})
	s.Handle("shop.example.com", func(w http.ResponseWriter, r *http.Request) {
		if !stalls.Load() || r.Method != http.MethodGet || !strings.HasSuffix(r.URL.Path, digest) {
			http.Redirect(w, r, "https://blobs.example.com"+r.URL.Path, http.StatusTemporaryRedirect)
			return
		}
		w.Header().Set("Content-Length", fmt.Sprint(len(layer)))
		_, _ = w.Write(layer[:len(layer)*3/4])
		<-r.Context().Done()
	})
	const line = "exec gen mirror -also image:shop.example.com/shop:2"
	first := s.command(line)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if info, err := os.Stat(filepath.Join(s.dir, "mirror/partial", digest)); err == nil && info.Size() > int64(len(layer))*2/3 {
			break
		}
	}
	if said := s.run(3, line); !strings.Contains(said, "another gen mirror") {
		t.Errorf("a concurrent run says:\n%s", said)
	}
	_ = first.Process.Kill()
	_ = first.Wait()
	if s.run(0, "cat mirror/mirror.lock") != lock {
		t.Error("the killed run has changed the lock")
	}
	stalls.Store(false)
	sent := s.Sent()
	asked := len(s.Requests())
	s.run(0, line)
	if more := s.Sent() - sent; more == 0 || more > int64(len(layer))/2 {
		t.Errorf("the second run has downloaded %d bytes of a layer with %d", more, len(layer))
	}
	isOther := func(r publishertest.Request) bool { return !strings.Contains(r.URL, "/shop/") }
	if slices.ContainsFunc(s.Requests()[asked:], isOther) || !strings.Contains(s.run(0, "cat mirror/mirror.lock"), digest) {
		t.Errorf("the second run has not added exactly the image: %v", s.Requests()[asked:])
	}
}
