package sitemirror

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"muster/internal/download"
	"muster/internal/download/snapshot"
	"muster/internal/inspect/online"
	"muster/test/support/publishertest"
)

func TestEveryProfileIsComplete(t *testing.T) {
	t.Parallel()
	const arm = "  architecture: arm64"
	for _, c := range []struct{ profile, more, lacks string }{
		{profile: debian13}, {profile: "debian12-containerd", more: arm}, {profile: "debian12-containerd2"},
		{profile: "debian13-containerd2"}, {profile: "debian12-crio"},
		{profile: "ubuntu2204-containerd"}, {profile: "ubuntu2404-containerd", more: arm}, {profile: "ubuntu2604-containerd"},
		{profile: "rocky9-containerd"}, {profile: "alma10-containerd", more: arm}, {profile: "centos9-containerd"},
		{profile: "flatcar-containerd", lacks: "OS updates"},
		{profile: "fcos-containerd", lacks: "OS updates", more: "  rendezvous: {delivery: url}"},
	} {
		t.Run(c.profile, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.plan(c.profile, "v1.35.11", c.more)
			s.publishOS()
			summary := s.fill()
			if notices := strings.Join(summary.Notices, "\n"); (notices == "") != (c.lacks == "") || !strings.Contains(notices, c.lacks) {
				t.Errorf("notices: %q, want %q", notices, c.lacks)
			}
			if images := summary.Kinds[online.KindImage].Items; images != 10 {
				t.Errorf("%d images, want kubeadm's 7, flannel's 2 and the previous etcd", images)
			}
			isRPM := s.result.Machines[0].Profile.Packages.Manager.V == "yum"
			if s.has("unrelated") != isRPM {
				t.Error("only RPM repositories are copied as a whole")
			}
			asked := len(s.Requests())
			if again := s.fill(); again.Added != (Count{}) {
				t.Errorf("the second run has added %+v", again.Added)
			}
			s.serve()
			if found := s.check(); found != nil {
				t.Errorf("the check finds %q", found)
			}
			if later := s.Requests()[asked:]; len(later) > 0 {
				t.Errorf("upstream was asked for %v", later)
			}
			if strings.Contains(s.logged(), "requested") {
				t.Errorf("a false alarm: %s", s.logged())
			}
		})
	}
}

func TestEachMissingItemIsNamed(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	for _, name := range []string{"libcurl_1.0-1", "udev_1.0-1", "kubeadm_1.37.3-1.1", "registry.k8s.io/etcd:3.6.11-0"} {
		if !s.has(name) {
			t.Errorf("the mirror lacks %s", name)
		}
	}
	if s.has("kubeadm_1.37.19") {
		t.Error("the mirror has a Kubernetes version that the spec does not use")
	}
	server := s.serve()
	tried := map[string]bool{}
	for key, file := range s.lock().Files {
		kind := path.Dir(key) + path.Ext(key) + fmt.Sprint(strings.Contains(key, "sha256:"))
		if (strings.HasPrefix(key, "v2/") && !strings.Contains(key, "/pause/")) || (testing.Short() && tried[kind]) {
			continue // the other images have the same parts
		}
		tried[kind] = true
		lock := s.lock()
		delete(lock.Files, key)
		text, err := json.Marshal(lock)
		must(t, err)
		server.current.Store(&servedSnapshot{lockState: lockState{Lock: lock}, text: text})
		found := s.check()
		if len(found) != 1 || !strings.Contains(found[0], file.Name) || !strings.Contains(found[0], "gen mirror -update") {
			t.Errorf("without %s, the check finds %q", key, found)
		}
	}
}

func TestUnavailableItemsBlockNoOthers(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	s.Put("files.example.com/changed", []byte("new"))
	s.plan(debian13, "v1.37.4", `  files: [{path: /opt/changed, source: "https://files.example.com/changed", sha256: `+sum(nil)+`}]
  packages: {extra: [misspelled]}`)
	s.Put(publishertest.KubernetesCDN+"37/deb/amd64/kubelet_1.37.4-1.1_amd64.deb", []byte("tampered"))
	s.Remove(publishertest.KubernetesCDN + "37/deb/amd64/kubectl_1.37.4-")
	s.Registry("quay.io", publishertest.Registry{Architectures: func(string) []string { return nil }, Contents: s.images})
	s.filler.Also = []string{"image:quay.io/gone/app:1", "image:redis:8"}
	want := []string{"files.example.com/changed", "kubectl_1.37.4-1.1_amd64.deb", "kubelet_1.37.4-1.1_amd64.deb", "misspelled"}
	s.fillLacks(append(want, "quay.io/gone/app:1")...)
	s.serve()
	s.canPull("docker.io", "library/redis", "8", "amd64")
	if !s.has("kubeadm_1.37.4") || !strings.Contains(s.logged(), "could not download files.example.com/changed") {
		t.Errorf("want kubeadm, and the lacking items in the log: %s", s.logged())
	}

	s.filler.Also = nil
	s.filler.Skip = append(want, "no-such-item")
	s.fill()
	s.filler.Skip = nil
	if skipped := s.fill().Skipped; !slices.Equal(skipped, want) || !slices.Equal(s.lock().Skipped, want) {
		t.Errorf("a later run skips %q, and the lock has %q", skipped, s.lock().Skipped)
	}
	s.filler.Withdraw = []string{"misspelled"}
	s.fillLacks("misspelled")
}

func TestNewURLIsComparedWithItsOldDigest(t *testing.T) {
	t.Parallel()
	s := filledSite(t)
	fill := func(name, contents string) error {
		s.Put("files.example.com/"+name, []byte(contents))
		s.plan(debian13, "v1.37.3", `  files: [{path: /opt/tool, source: "https://files.example.com/`+name+`", sha256: `+
			sum([]byte("first"))+"}]")
		_, err := s.filler.Fill(t.Context(), s.result)
		return err
	}
	must(t, fill("v1", "first"))
	must(t, fill("renamed", "first"))
	if unavailable, _ := errors.AsType[UnavailableError](fill("v2", "second")); unavailable["files.example.com/v2"] == nil {
		t.Error("the mirror serves the first version under the second one's URL")
	}
}

func TestUpdateAddsAndDeletesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.plan(debian13, "v1.36.1", "  packages: {extra: [htop]}")
	s.publishOS("htop 1.0-1 amd64", "jq 1.0-1 amd64")
	s.filler.Also = []string{"package:jq", "image:redis:8"}
	s.fill()
	s.filler.Also = nil
	old := s.lock()

	s.plan(debian13, "v1.37.3", "")
	s.publishOS("udev 1.0-2 amd64", "htop 1.0-2 amd64", "jq 1:0.9-1 amd64")
	s.images.Layer = func(image, _ string) (string, []byte) { return "application/x-tar", []byte("the new " + image) }
	const tag = "v2/docker.io/library/redis/manifests/8"
	s.fill()
	if !s.has("kubeadm_1.37.3") || s.has("udev_1.0-2") || s.lock().Files[tag] != old.Files[tag] {
		t.Error("without -update, a run adds what the spec needs, and keeps the indexes and tags")
	}
	s.filler.Update = true
	s.fill()
	for _, name := range []string{"udev_1.0-2", "htop_1.0-2", "jq_1:0.9-1"} {
		if !s.has(name) {
			t.Errorf("-update has not added %s", name)
		}
	}
	updated := s.lock()
	if updated.Files[tag] == old.Files[tag] {
		t.Error("-update has not renewed the tag")
	}
	for key, file := range old.Files {
		if _, kept := updated.Files[key]; !kept || !(&download.Cache{Dir: s.filler.Dir}).Has(file.Digest) {
			t.Errorf("%s is gone", key)
		}
	}

	s.Registry("registry-1.docker.io", publishertest.Registry{Architectures: func(string) []string { return nil }, Contents: s.images})
	s.publishOS()
	s.fill()
	if s.lock().Files[tag] != updated.Files[tag] || !s.has("jq_") {
		t.Error("an addition that upstream has removed is gone")
	}
}

func TestPrivateImageNeedsConsent(t *testing.T) {
	t.Parallel()
	const password = "only-for-tests-hunter2"
	s := newSite(t)
	s.Registry("private.example.com", publishertest.Registry{Realm: "private.example.com/token", Login: "ops:" + password,
		Blobs: "blobs.example.com", Contents: s.images})
	s.write("password", password)
	s.plan(debian13, "v1.37.3", "  registries: {private.example.com: {username: ops, password: {source: ./password}}}")
	s.publishOS()
	s.filler.Also = []string{"image:private.example.com/shop:2"}
	_, err := s.filler.Fill(t.Context(), s.result)
	if err == nil || !strings.Contains(err.Error(), "-publish private.example.com/shop") {
		t.Fatalf("without consent: %v", err)
	}
	hasLogin := func(r publishertest.Request) bool { return r.Authorization == publishertest.Basic("ops:"+password) }
	if slices.ContainsFunc(s.Requests(), hasLogin) {
		t.Error("the login was used without consent")
	}
	s.filler.Publish = []string{"private.example.com/shop"}
	s.fill()
	if !s.has("private.example.com/shop:2") {
		t.Error("the published image is missing")
	}
	for _, r := range s.Requests() {
		if strings.HasPrefix(r.URL, "blobs.example.com/") && r.Authorization != "" {
			t.Errorf("%s has got the registry's token", r.URL)
		}
	}
	must(t, filepath.WalkDir(s.filler.Dir, func(name string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(name)
		for _, secret := range []string{password, strings.Fields(publishertest.Basic("ops:" + password))[1], "only-for-tests private"} {
			if bytes.Contains(data, []byte(secret)) {
				t.Errorf("%s has the login or a token", name)
			}
		}
		return nil
	}))
}

// tarGz packs files, which are given as a name followed by the contents.
func tarGz(t testing.TB, files ...string) []byte {
	var out bytes.Buffer
	packed := gzip.NewWriter(&out)
	w := tar.NewWriter(packed)
	for f := range slices.Chunk(files, 2) {
		must(t, w.WriteHeader(&tar.Header{Name: f[0], Mode: 0o755, Size: int64(len(f[1]))}))
		_, err := w.Write([]byte(f[1]))
		must(t, err)
	}
	must(t, errors.Join(w.Close(), packed.Close()))
	return out.Bytes()
}

// chartSpec serves a chart in a repository, one in a registry, and a manifest, and returns the spec's lines for them
// and for a local chart.
func (s *site) chartSpec() string {
	pack := func(name string) []byte { return packChart(s.t, name) }
	s.Put("charts.example.com/stable/index.yaml", []byte("entries: {web: [{version: 1.0.0, urls: [\"https://cdn.example.com/w.tgz\"]}]}"))
	s.Put("cdn.example.com/w.tgz", pack("web"))
	s.images.Layer = func(image, _ string) (string, []byte) {
		if image != "example/charts/db:1.0.0" {
			return "", nil
		}
		return "application/vnd.cncf.helm.chart.content.v1.tar+gzip", pack("db")
	}
	s.write("local.tgz", string(pack("local")))
	manifest := []byte("kind: Pod\napiVersion: v1\nmetadata: {name: a}\nspec: {containers: [{image: \"quay.io/of/manifest:1\"}]}\n")
	s.Put("plain.example.com/pod.yaml", manifest)
	return fmt.Sprintf(`  manifests: [{url: "http://plain.example.com/pod.yaml", sha256: %s}]
  charts:
    - {name: web, repo: "https://charts.example.com/stable", chart: web, version: 1.0.0, values: {image: "quay.io/of/web:1"}}
    - {name: db, chart: "oci://ghcr.io/example/charts/db", version: 1.0.0, values: {image: "quay.io/of/db:1"}}
    - {name: local, chart: ./local.tgz, values: {image: "quay.io/of/local:1"}}
`, sum(manifest))
}

func (s *site) fillAndCheckCharts(helm []byte) {
	s.Put("tools.example.com/helm.tar.gz", helm)
	digests := fmt.Sprintf(`, digests: {"https://charts.example.com/stable/web:1.0.0": %s, "oci://ghcr.io/example/charts/db:1.0.0": %s}`,
		sum(packChart(s.t, "web")), sum(packChart(s.t, "db")))
	s.plan(debian13, "v1.37.3"+digests, s.chartSpec()+"  architecture: "+runtime.GOARCH+
		"\n  helm: {url: \"https://tools.example.com/helm.tar.gz\", sha256: "+sum(helm)+"}")
	s.publishOS()
	s.fill()
	for _, name := range []string{"web", "db", "local", "manifest"} {
		if !s.has("quay.io/of/" + name + ":1") {
			s.t.Errorf("the mirror lacks the image of %s", name)
		}
	}
	s.serve()
	if found := s.check(); found != nil {
		s.t.Errorf("the check finds %q", found)
	}
}

func packChart(t testing.TB, name string) []byte {
	return tarGz(t, name+"/Chart.yaml", "apiVersion: v2\nname: "+name+"\nversion: 1.0.0\n", name+"/templates/pod.yaml",
		"apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{image: \"{{ .Values.image }}\"}]}\n")
}

// The test is not parallel, because a concurrent fork would hold Helm's file open while gen starts it.
func TestChartsAndTheirImages(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("gen runs the machines' Helm only on Linux")
	}
	const helm = "#!/bin/sh\ntest -s \"$3\" && read -r value && echo \"{kind: Pod, spec: {containers: [{$value}]}}\"\n"
	s := newSite(t)
	s.fillAndCheckCharts(tarGz(t, "linux/helm", helm))
	if response, _ := s.request(http.MethodGet, "/http/plain.example.com/pod.yaml"); response.StatusCode != http.StatusOK {
		t.Errorf("the manifest: %s", response.Status)
	}
}

func TestCertificateIsNeverReplaced(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	caFile := filepath.Join(t.TempDir(), "mirror.crt")
	address := netip.MustParseAddr(serverAddress)
	ensure := func(dir string, address netip.Addr) (string, bool, error) {
		created, err := EnsureCertificate(dir, caFile, address)
		text, _ := os.ReadFile(caFile)
		return string(text), created, err
	}
	first, created, err := ensure(dir, address)
	if err != nil || !created || strings.Contains(first, "PRIVATE KEY") {
		t.Fatal(created, err)
	}
	if info, err := os.Stat(keyPath(dir, address)); err != nil || info.Mode().Perm() != 0o600 {
		t.Error(info, err)
	}
	other := t.TempDir()
	_, err = EnsureCertificate(other, filepath.Join(other, "other.crt"), address)
	must(t, err)
	for name, c := range map[string]struct {
		dir     string
		address netip.Addr
		fails   bool
	}{
		"the same directory": {dir, address, false}, "an empty directory": {t.TempDir(), address, true},
		"another mirror": {other, address, true}, "another address": {dir, address.Next(), true},
	} {
		if text, created, err := ensure(c.dir, c.address); text != first || created || (err != nil) != c.fails {
			t.Errorf("%s: %v, %v", name, created, err)
		}
	}
	must(t, os.Remove(caFile))
	if text, created, err := ensure(dir, address); text != first || !created || err != nil {
		t.Errorf("a deleted certificate is not restored: %v", err)
	}
}

func TestDirectoryBelongsToTheMirror(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, Prepare(dir))
	if err := (&download.Cache{Dir: dir}).WithExclusiveLock(func() error { return nil }); err == nil {
		t.Error("gen prune may delete in a mirror")
	}
	if err := (&Server{Dir: dir}).Run(t.Context()); err == nil {
		t.Error("a mirror that was never filled is served")
	}
	must(t, os.Rename(snapshot.Path(dir), filepath.Join(dir, "notes.txt")))
	if Prepare(dir) == nil {
		t.Error("a directory with other files becomes a mirror")
	}
}
