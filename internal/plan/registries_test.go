package plan

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"

	"muster/internal/node"
)

const testLogin = "puller:only-for-tests"

// TestPasswordsAreForRootAlone: with every runtime, a registry's password is only in files that nobody else may read. It is in no
// unit, and not among the values that rules look at and may print.
func TestPasswordsAreForRootAlone(t *testing.T) {
	for profile, files := range map[string]string{
		"debian12-containerd": "/etc/containerd/config.toml /etc/containerd/certs.d/docker.io/hosts.toml " +
			"/etc/containerd/certs.d/harbor.example.com/hosts.toml",
		"debian12-crio":   "/etc/crio/registry-logins.json",
		"debian12-docker": "/var/lib/kubelet/config.json",
		"centos7-docker":  "/var/lib/kubelet/config.json",
	} {
		machines, problems := planned(t, strings.Replace(small, "debian12-containerd", profile, 1)+`  registries:
    docker.io: {mirrors: ["https://harbor.example.com"]}
    harbor.example.com: {username: puller, password: only-for-tests}
`)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		config := machines[0].Config
		has := func(text string) bool {
			return strings.Contains(text, "only-for-tests") || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(testLogin)))
		}
		var found []string
		for _, f := range config.Files {
			if has(string(f.Contents)) {
				found = append(found, f.Path)
				if f.Mode != 0o600 || !f.Secret || f.Owner != "" {
					t.Errorf("%s: %s has the password and the mode %o", profile, f.Path, f.Mode)
				}
			}
		}
		if diff := cmp.Diff(files, strings.Join(found, " ")); diff != "" {
			t.Errorf("%s: other files have the password (-want +got):\n%s", profile, diff)
		}
		for _, u := range config.Units {
			for _, f := range u.Files() {
				if has(string(f.Contents)) {
					t.Errorf("%s: the unit %s has the password", profile, f.Path)
				}
			}
		}
		for _, d := range machines[0].Documents {
			if text := cmp.Diff(nil, d.Value); has(text) {
				t.Errorf("%s: the values of %s have the password:\n%s", profile, d.Path, text)
			}
		}
	}
}

// TestNamesOfRegistries: whatever the letter case, and with or without port 443, a mirror gets the CA of its registry, and a name of
// Docker Hub stands for all its images.
func TestNamesOfRegistries(t *testing.T) {
	const file = "/etc/containerd/certs.d/docker.io/hosts.toml"
	for _, c := range []struct{ hub, mirror, name, url string }{
		{"docker.io", "https://Harbor.Example.com/hub/", "harbor.example.com", "https://harbor.example.com/v2/hub"},
		{"index.docker.io", "https://harbor.example.com:443/v2/hub", "Harbor.example.com", "https://harbor.example.com/v2/hub"},
		{"Registry-1.docker.io", "https://harbor.example.com", "harbor.example.com:443", "https://harbor.example.com:443"},
		{"docker.io", "https://harbor.example.com:5000/a/b", "harbor.example.com:5000", "https://harbor.example.com:5000/v2/a/b"},
		{"docker.io", "https://art.example.com/api/docker/hub/v2", "art.example.com", "https://art.example.com/api/docker/hub/v2"},
		{"docker.io", "https://[FD00::5]:5000", "[fd00::5]:5000", "https://[fd00::5]:5000"},
	} {
		ca := t.TempDir() + "/ca.crt"
		text, err := os.ReadFile("../spec/testdata/registries/ca.crt")
		must(t, err)
		must(t, os.WriteFile(ca, text, 0o600))
		machines, problems := planned(t, small+fmt.Sprintf("  registries: {%s: {mirrors: [%q]}, %q: {ca: %s}}\n",
			c.hub, c.mirror, c.name, ca))
		if ipv6 := strings.Contains(c.mirror, "["); len(problems) > 0 != ipv6 { // Debian 12's containerd cannot read that
			t.Fatal(problems)
		}
		folder := "/etc/containerd/certs.d/" + strings.ToLower(c.name)
		hosts := contentsOf(t, machines[0], file)
		if !strings.Contains(hosts, fmt.Sprintf("\n[host.%q]\n", c.url)) || !strings.Contains(hosts, "  ca = \""+folder+"/ca.crt\"\n") {
			t.Errorf("%s at %s: containerd gets\n%s", c.hub, c.mirror, hosts)
		}
		if contentsOf(t, machines[0], folder+"/ca.crt") != string(text) {
			t.Errorf("%s has no CA", c.name)
		}
	}
}

// TestOlderListsWithRegistries: mirrors in registryMirrors get the CA and login that registries has for them, and a registry in
// insecureRegistries may have a login there.
func TestOlderListsWithRegistries(t *testing.T) {
	machines, problems := planned(t, small+`  containerd:
    registryMirrors: ["https://harbor.example.com"]
    insecureRegistries: [old.example.com]
  registries:
    harbor.example.com: {insecure: true}
    old.example.com: {username: puller, password: only-for-tests}
`)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for name, want := range map[string]string{"docker.io": `server = "https://registry-1.docker.io"

[host."https://harbor.example.com"]
  capabilities = ["pull", "resolve"]
  skip_verify = true
`, "old.example.com": `server = "https://old.example.com"

[host."https://old.example.com"]
  capabilities = ["pull", "resolve"]
  skip_verify = true

[host."http://old.example.com"]
  capabilities = ["pull", "resolve"]

[host."https://old.example.com/v2"]
  capabilities = ["pull", "resolve"]
  skip_verify = true
  header = {Authorization = "Basic ` + base64.StdEncoding.EncodeToString([]byte(testLogin)) + `"}
`} {
		if diff := cmp.Diff(want, contentsOf(t, machines[0], "/etc/containerd/certs.d/"+name+"/hosts.toml")); diff != "" {
			t.Errorf("%s differs (-want +got):\n%s", name, diff)
		}
	}
	if config := contentsOf(t, machines[0], "/etc/containerd/config.toml"); !strings.Contains(config, "'old.example.com'.auth]") {
		t.Errorf("old.example.com has no login:\n%s", config)
	}
}

// TestLoginsWithDocker: everybody who pulls with Docker uses the kubelet's file with logins. Docker Hub has the name in it that
// docker login writes.
func TestLoginsWithDocker(t *testing.T) {
	machines, problems := planned(t, strings.Replace(small, "debian12-containerd", "debian12-docker", 1)+
		"  registries: {docker.io: {username: puller, password: only-for-tests}}\n")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	if logins := contentsOf(t, machines[0], kubeletAuthFile); !strings.Contains(logins, `"https://index.docker.io/v1/": {`) {
		t.Errorf("the logins are\n%s", logins)
	}
	var drops []node.DropIn
	for _, u := range machines[0].Config.Units {
		if u.Name == "cri-docker.service" {
			drops = u.DropIns
		}
	}
	want := []node.DropIn{{Name: "10-muster-logins.conf", Contents: "[Service]\nWorkingDirectory=/var/lib/kubelet\n"}}
	if diff := cmp.Diff(want, drops); diff != "" {
		t.Errorf("cri-dockerd's unit differs (-want +got):\n%s", diff)
	}
	if conf := contentsOf(t, machines[0], ConfFile); !strings.Contains(conf, "docker --config /var/lib/kubelet pull") {
		t.Errorf("nobody pulls kubeadm's images:\n%s", conf)
	}
}

// TestOddLogins: a password with characters that mean something in TOML and JSON reaches each runtime unchanged.
func TestOddLogins(t *testing.T) {
	for _, password := range []string{`'`, `"`, `\`, `'\''`, `"""`, "a'''b", "$(id)", "#{}[]=", "{{.}}", "é世", "a:b:c", " a "} {
		for profile, file := range map[string]string{"debian12-containerd": "/etc/containerd/config.toml", "debian12-crio": crioAuthFile} {
			text := strings.Replace(small, "debian12-containerd", profile, 1) +
				fmt.Sprintf("  registries: {harbor.example.com: {username: puller, password: %q}}\n", password)
			machines, problems := planned(t, text)
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			var config struct {
				Plugins map[string]struct {
					Registry struct {
						Configs map[string]struct {
							Auth struct{ Username, Password string }
						}
					}
				}
				Auths map[string]struct{ Auth []byte }
			}
			read := toml.Unmarshal
			if strings.HasSuffix(file, ".json") {
				read = json.Unmarshal
			}
			must(t, read([]byte(contentsOf(t, machines[0], file)), &config))
			auth := config.Plugins["io.containerd.grpc.v1.cri"].Registry.Configs["harbor.example.com"].Auth
			got := auth.Username + ":" + auth.Password
			if config.Auths != nil {
				got = string(config.Auths["harbor.example.com"].Auth)
			}
			if got != "puller:"+password {
				t.Errorf("%s: the login is %q, not that with %q", file, got, password)
			}
		}
	}
}

// TestMirrorsOfProducts: each runtime gets the URL that a product shows in the form in which it asks that product. "-"
// stands for a path that the rules refuse for the runtime.
func TestMirrorsOfProducts(t *testing.T) {
	for _, c := range []struct{ shown, containerd, crio, docker string }{
		{"/repository/image-cache", "/repository/image-cache/v2", "/image-cache", "/repository/image-cache"},
		{"/repository/image-cache/v2/", "/repository/image-cache/v2", "/image-cache", "/repository/image-cache"},
		{"/nexus3/repository/hub/", "/nexus3/repository/hub/v2", "/hub", "/nexus3/repository/hub"},
		{"/artifactory/remote/", "/artifactory/api/docker/remote/v2", "/remote", "/artifactory/api/docker/remote"},
		{"/artifactory/api/docker/remote", "/artifactory/api/docker/remote/v2", "/remote", "/artifactory/api/docker/remote"},
		{"/artifactory/api/oci/remote/v2", "/artifactory/api/oci/remote/v2", "/remote", "/artifactory/api/oci/remote"},
		{"/ui/repos/tree/General/remote", "/artifactory/api/docker/remote/v2", "/remote", "/artifactory/api/docker/remote"},
		{"/dockerhub", "/v2/dockerhub", "/dockerhub", "-"},
		{"/repository", "/v2/repository", "/repository", "-"},
		{"/artifactory", "/v2/artifactory", "/artifactory", "-"},
		{"/team/repository/hub", "/v2/team/repository/hub", "/team/repository/hub", "-"},
		{"/v2/repository/hub", "/v2/repository/hub", "/repository/hub", "-"},
		{"/repository/v2", "/repository/v2", "-", "/repository"},
	} {
		for _, r := range []struct{ runtime, path, file, form string }{
			{"containerd", c.containerd, "/etc/containerd/certs.d/docker.io/hosts.toml", `[host."https://cache.example.com%s"]`},
			{"crio", c.crio, crioRegistriesFile, "location = 'cache.example.com%s'"},
			{"docker", c.docker, "/etc/docker/daemon.json", `"https://cache.example.com%s"`},
		} {
			machines, _ := planned(t, strings.Replace(small, "debian12-containerd", "debian12-"+r.runtime, 1)+
				`  registries: {docker.io: {mirrors: ["https://cache.example.com`+c.shown+`"]}}`)
			if got, want := fileOf(machines[0], r.file), fmt.Sprintf(r.form, r.path); r.path != "-" && !strings.Contains(got, want) {
				t.Errorf("%s: %s lacks %s:\n%s", c.shown, r.file, want, got)
			}
		}
	}
}

// TestLoginKeepsOwnHostsFiles: a login alone writes no hosts.toml where that would hide a file of the spec, or end
// http for localhost.
func TestLoginKeepsOwnHostsFiles(t *testing.T) {
	for _, c := range []struct{ registry, file string }{
		{"r.example.com", "r.example.com/hosts.toml"}, {"r.example.com", "r.example.com/client.cert"},
		{"r.example.com:5000", "r.example.com_5000_/hosts.toml"}, {"r.example.com", "_default/hosts.toml"},
		{"localhost:5000", "other/hosts.toml"},
	} {
		machines, problems := planned(t, small+fmt.Sprintf("  registries: {%q: {username: a, password: only-for-tests}}\n"+
			"  files: [{path: /etc/containerd/certs.d/%s, contents: own}]\n", c.registry, c.file))
		if got := fileOf(machines[0], "/etc/containerd/certs.d/"+c.registry+"/hosts.toml"); len(problems) > 0 || len(got) > len("own\n") {
			t.Errorf("%v: %v\n%s", c, problems, got)
		}
	}
}
