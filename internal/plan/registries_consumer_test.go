//go:build consumers

package plan

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/profiles"
	"muster/test/support/consumer"
)

const pulling = small + `  kubernetes: {version: v1.34.4, imageRepository: harbor.example.com/k8s}
  registries:
    docker.io: {mirrors: ["https://harbor.example.com/dockerhub"]}
    quay.io: {mirrors: ["https://token.example.com:8443/quay"]}
    harbor.example.com: {ca: CA, username: puller, password: only-for-tests}
    token.example.com:8443: {ca: CA, username: tokens, password: only-for-tests}
    plain.example.com:5000: {insecure: true}
    self.example.com: {insecure: true}
`

// filesBelow returns the files of a machine whose paths begin in one of some ways.
func filesBelow(m Machine, prefixes ...string) map[string][]byte {
	files := map[string][]byte{}
	for _, f := range m.Config.Files {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(f.Path, prefix) }) {
			files[f.Path] = f.Contents
		}
	}
	return files
}

// withCA plans a spec in which CA stands for the file of a new CA.
func withCA(t *testing.T, text string) (Machine, *consumer.CA) {
	t.Helper()
	ca := consumer.NewCA(t)
	file := t.TempDir() + "/ca.crt"
	must(t, os.WriteFile(file, ca.PEM, 0o600))
	machines, problems := planned(t, strings.ReplaceAll(text, "CA", file))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return machines[0], ca
}

// TestPulls: real runtimes pull from registries with a CA, a login, a path and without any of them, for kubeadm, for a pod with a
// login of its own, and for the pause image. A mirror gets its own login also if the pod has one for the original registry.
func TestPulls(t *testing.T) {
	ca := consumer.NewCA(t)
	file := t.TempDir() + "/ca.crt"
	must(t, os.WriteFile(file, ca.PEM, 0o600))
	logins := []string{"puller:only-for-tests", "pod:only-for-tests"}
	servers := []consumer.RegistryServer{
		{Name: "harbor.example.com", Address: "127.0.0.2:443", Logins: logins,
			Images: []string{"dockerhub/library/nginx:1", "k8s/pause:3.10.1", "own/app:1"}},
		{Name: "token.example.com:8443", Address: "127.0.0.3:8443", Logins: []string{"tokens:only-for-tests"}, Token: true,
			Images: []string{"quay/org/app:1"}},
		{Name: "plain.example.com:5000", Address: "127.0.0.4:5000", HTTP: true, Images: []string{"app:1"}},
		{Name: "self.example.com", Address: "127.0.0.5:443", Images: []string{"app:1"}},
	}
	pulls := []consumer.RegistryPull{
		{Image: "harbor.example.com/k8s/pause:3.10.1", Pause: true},
		{Image: "docker.io/library/nginx:1"},
		{Image: "docker.io/library/nginx:1", User: "somebody", Password: "of-docker-hub"},
		{Image: "quay.io/org/app:1"},
		{Image: "harbor.example.com/own/app:1"},
		{Image: "harbor.example.com/own/app:1", User: "pod", Password: "only-for-tests"},
		{Image: "plain.example.com:5000/app:1"},
		{Image: "self.example.com/app:1"},
	}
	const want = `harbor.example.com/k8s/pause:3.10.1: pulled; harbor.example.com to "puller"
docker.io/library/nginx:1: pulled; harbor.example.com to "puller"
docker.io/library/nginx:1: pulled; harbor.example.com to "puller"
quay.io/org/app:1: pulled; token.example.com:8443 to "tokens"
harbor.example.com/own/app:1: pulled; harbor.example.com to "puller"
harbor.example.com/own/app:1: pulled; harbor.example.com to "pod"
plain.example.com:5000/app:1: pulled; plain.example.com:5000 to ""
self.example.com/app:1: pulled; self.example.com to ""
`
	for _, c := range []struct {
		runtime, profile string
		configVersion    int
	}{
		{"containerd-1.6", "debian12-containerd", 2}, {"containerd-1.7", "debian12-containerd", 2},
		{"containerd-2", "debian12-containerd", 2}, {"containerd-2", "debian12-containerd", 3}, {"crio", "debian12-crio", 2},
	} {
		text := strings.NewReplacer("debian12-containerd", c.profile, "CA", file).Replace(pulling)
		machines, problems := planned(t, text, func(p *profiles.Profile) { p.Containerd.ConfigVersion.V = c.configVersion })
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		files := filesBelow(machines[0], "/etc/cont", "/etc/crio")
		if diff := cmp.Diff(want, consumer.PullImages(t, c.runtime, ca, files, servers, pulls)); diff != "" {
			t.Errorf("%s with version %d of the file (-want +got):\n%s", c.runtime, c.configVersion, diff)
		}
	}
}

// TestPullsWithDocker: Docker 20.10 pulls with the login and CA of a registry, from a mirror of Docker Hub, and without a checked
// certificate.
func TestPullsWithDocker(t *testing.T) {
	ca := consumer.NewCA(t)
	file := t.TempDir() + "/ca.crt"
	must(t, os.WriteFile(file, ca.PEM, 0o600))
	machines, problems := planned(t, strings.Replace(small, "debian12-containerd", "debian12-docker", 1)+`  registries:
    docker.io: {mirrors: ["https://cache.example.com"]}
    cache.example.com: {ca: `+file+`}
    harbor.example.com: {ca: `+file+`, username: puller, password: only-for-tests}
    plain.example.com:5000: {insecure: true}
    self.example.com: {insecure: true}
`)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	files := filesBelow(machines[0], "/etc/docker", kubeletAuthFile)
	servers := []consumer.RegistryServer{
		{Name: "harbor.example.com", Address: "127.0.0.2:443", Logins: []string{"puller:only-for-tests"},
			Images: []string{"k8s/pause:3.10.1"}},
		{Name: "cache.example.com", Address: "127.0.0.3:443", Images: []string{"library/nginx:1"}},
		{Name: "plain.example.com:5000", Address: "127.0.0.4:5000", HTTP: true, Images: []string{"app:1"}},
		{Name: "self.example.com", Address: "127.0.0.5:443", Images: []string{"app:1"}},
	}
	const want = `harbor.example.com/k8s/pause:3.10.1: pulled; harbor.example.com to "puller"
docker.io/library/nginx:1: pulled; cache.example.com to ""
plain.example.com:5000/app:1: pulled; plain.example.com:5000 to ""
self.example.com/app:1: pulled; self.example.com to ""
`
	got := consumer.PullImages(t, "docker-20.10", ca, files, servers, []consumer.RegistryPull{
		{Image: "harbor.example.com/k8s/pause:3.10.1"}, {Image: "docker.io/library/nginx:1"},
		{Image: "plain.example.com:5000/app:1"}, {Image: "self.example.com/app:1"},
	})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Docker pulls differ (-want +got):\n%s", diff)
	}
}

// TestPullsFromProducts: real runtimes find the images of Nexus, Artifactory and Harbor by the URLs that these show.
// The test's registry takes all between the first part of a path and /manifests for the name of an image, so
// hub/v2/app is at /repository/hub/v2/app.
func TestPullsFromProducts(t *testing.T) {
	const registries = `  registries:
    a.example.org: {mirrors: ["https://cache.example.com/repository/hub/"]}
    b.example.org: {mirrors: ["https://cache.example.com/artifactory/remote"]}
    c.example.org: {mirrors: ["https://cache.example.com/project"]}
    cache.example.com: {ca: CA}
`
	for runtime, images := range map[string][]string{
		"containerd-1.6": {"hub/v2/app:1", "api/docker/remote/v2/app:1", "project/app:1"},
		"containerd-2":   {"hub/v2/app:1", "api/docker/remote/v2/app:1", "project/app:1"},
		"crio":           {"hub/app:1", "remote/app:1", "project/app:1"},
	} {
		name, _, _ := strings.Cut(runtime, "-")
		m, ca := withCA(t, strings.Replace(small, "debian12-containerd", "debian12-"+name, 1)+registries)
		got := consumer.PullImages(t, runtime, ca, filesBelow(m, "/etc/cont", "/etc/crio"),
			[]consumer.RegistryServer{{Name: "cache.example.com", Address: "127.0.0.2:443", Images: images}},
			[]consumer.RegistryPull{{Image: "a.example.org/app:1"}, {Image: "b.example.org/app:1"}, {Image: "c.example.org/app:1"}})
		if strings.Count(got, "pulled; cache.example.com") != 3 {
			t.Errorf("%s:\n%s", runtime, got)
		}
	}
}

// TestPullsFromOneMirror: the mirror of "*" serves each registry without mirrors of its own, with its CA and login.
// What it lacks comes from the registry.
func TestPullsFromOneMirror(t *testing.T) {
	m, ca := withCA(t, small+`  registries:
    "*": {mirrors: ["https://all.example.com"]}
    all.example.com: {ca: CA, username: puller, password: only-for-tests}
    docker.io: {username: hub, password: only-for-tests}
    quay.io: {mirrors: ["https://own.example.com"]}
    own.example.com: {ca: CA, mirrors: []}
    other.example.com: {ca: CA}
`)
	servers := []consumer.RegistryServer{
		{Name: "all.example.com", Address: "127.0.0.2:443", Logins: []string{testLogin}, Images: []string{"org/app:1"}},
		{Name: "own.example.com", Address: "127.0.0.3:443", Images: []string{"org/app:1"}},
		{Name: "other.example.com", Address: "127.0.0.4:443", Images: []string{"org/app:1", "org/rare:1"}},
		{Name: "localhost:5000", Address: "127.0.0.1:5000", HTTP: true, Images: []string{"org/rare:1"}},
	}
	const want = `unnamed.example.org/org/app:1: pulled; all.example.com to "puller"
docker.io/org/app:1: pulled; all.example.com to "puller"
quay.io/org/app:1: pulled; own.example.com to ""
own.example.com/org/app:1: pulled; own.example.com to ""
other.example.com/org/app:1: pulled; all.example.com to "puller"
other.example.com/org/rare:1: pulled; all.example.com to "puller", other.example.com to ""
localhost:5000/org/rare:1: pulled; all.example.com to "puller", localhost:5000 to ""
`
	var pulls []consumer.RegistryPull
	for line := range strings.Lines(want) {
		image, _, _ := strings.Cut(line, ": ")
		pulls = append(pulls, consumer.RegistryPull{Image: image})
	}
	for _, runtime := range []string{"containerd-1.6", "containerd-2"} {
		if diff := cmp.Diff(want, consumer.PullImages(t, runtime, ca, filesBelow(m, "/etc/cont"), servers, pulls)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", runtime, diff)
		}
	}
}

// TestLoginsWithoutConfigs: a containerd that no longer reads the logins in config.toml still has them, and a pod's
// own one still wins.
func TestLoginsWithoutConfigs(t *testing.T) {
	m, ca := withCA(t, small+`  containerd: {config: {plugins: {io.containerd.grpc.v1.cri: {registry: {configs: null}}}}}
  registries:
    basic.example.com: {ca: CA, username: puller, password: only-for-tests}
    token.example.com: {ca: CA, username: puller, password: only-for-tests}
    quay.io: {mirrors: ["https://token.example.com"]}
`)
	files := filesBelow(m, "/etc/cont")
	if strings.Contains(string(files[m.Runtime.Config]), "puller") {
		t.Fatal("config.toml has the logins")
	}
	logins, images := []string{testLogin, "pod:only-for-tests"}, []string{"app:1"}
	got := consumer.PullImages(t, "containerd-2", ca, files, []consumer.RegistryServer{
		{Name: "basic.example.com", Address: "127.0.0.2:443", Logins: logins, Images: images},
		{Name: "token.example.com", Address: "127.0.0.3:443", Logins: logins, Images: images, Token: true},
	}, []consumer.RegistryPull{
		{Image: "basic.example.com/app:1"}, {Image: "basic.example.com/app:1", User: "pod", Password: "only-for-tests"},
		{Image: "token.example.com/app:1"}, {Image: "token.example.com/app:1", User: "pod", Password: "only-for-tests"},
		{Image: "quay.io/app:1"},
	})
	const want = `basic.example.com/app:1: pulled; basic.example.com to "puller"
basic.example.com/app:1: pulled; basic.example.com to "pod"
token.example.com/app:1: pulled; token.example.com to "puller"
token.example.com/app:1: pulled; token.example.com to "pod"
quay.io/app:1: pulled; token.example.com to "puller"
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
