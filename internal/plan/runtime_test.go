package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"
	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/node"
	"muster/profiles"
)

// TestVersionsOfContainerdsConfiguration: config.toml has the plugins of its version.
func TestVersionsOfContainerdsConfiguration(t *testing.T) {
	runc := object{"default_runtime_name": "runc", "runtimes": object{"runc": object{"runtime_type": "io.containerd.runc.v2",
		"options": object{"SystemdCgroup": true}}}}
	registry := object{"config_path": "/etc/containerd/certs.d"}
	const pause, conf, bin = "registry.k8s.io/pause:3.10.1", "/etc/cni/net.d", "/opt/cni/bin"
	for version, want := range map[int]object{
		2: {"version": int64(2), "plugins": object{"io.containerd.grpc.v1.cri": object{
			"sandbox_image": pause, "registry": registry, "containerd": runc, "cni": object{"bin_dir": bin, "conf_dir": conf}}}},
		3: {"version": int64(3), "plugins": object{
			"io.containerd.cri.v1.images":  object{"pinned_images": object{"sandbox": pause}, "registry": registry},
			"io.containerd.cri.v1.runtime": object{"containerd": runc, "cni": object{"bin_dirs": []any{bin}, "conf_dir": conf}}}},
	} {
		machines, problems := planned(t, small, func(p *profiles.Profile) { p.Containerd.ConfigVersion.V = version })
		if len(problems) > 0 {
			t.Fatalf("version %d: problems are %v", version, problems)
		}
		var got object
		if err := toml.Unmarshal([]byte(contentsOf(t, machines[0], "/etc/containerd/config.toml")), &got); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("version %d differs (-want +got):\n%s", version, diff)
		}
	}
}

// TestMirrorsWithAPath: if a mirror's path has /v2/, containerd does not add another /v2. Otherwise it would get the
// answer 404, and pull from the internet without a message.
func TestMirrorsWithAPath(t *testing.T) {
	const text = "server = \"https://registry-1.docker.io\"\n\n[host.%q]\n  capabilities = [\"pull\", \"resolve\"]\n"
	for mirror, override := range map[string]string{
		"https://harbor.corp/v2/dockerhub-proxy":  "  override_path = true\n",
		"https://nexus.corp/repository/v2/docker": "  override_path = true\n",
		"https://mirror.corp":                     "",
		"https://mirror.corp/v2":                  "",
		"https://mirror.corp/docker":              "",
		"https://v2.corp/v2proxy":                 "",
	} {
		machines, problems := planned(t, small+"  containerd: {registryMirrors: [\""+mirror+"\"]}\n")
		if len(problems) > 0 {
			t.Fatalf("%s: problems are %v", mirror, problems)
		}
		want := fmt.Sprintf(text, mirror) + override
		if diff := cmp.Diff(want, contentsOf(t, machines[0], "/etc/containerd/certs.d/docker.io/hosts.toml")); diff != "" {
			t.Errorf("%s: hosts.toml differs (-want +got):\n%s", mirror, diff)
		}
	}
}

// TestRuntimeOfProfile: the machine gets the profile's settings for its runtime, and the defaults for the others.
func TestRuntimeOfProfile(t *testing.T) {
	const usual = "unix:///run/containerd/containerd.sock containerd.service /etc/containerd/config.toml"
	for text, want := range map[string]string{
		"runtime: containerd":                             usual,
		"runtime: containerd\nruntimeService: my.service": strings.Replace(usual, "containerd.service", "my.service", 1),
		"runtime: {name: containerd, service: my.service, socket: /run/my.sock, config: /etc/my.toml}": "unix:///run/my.sock my.service " +
			"/etc/my.toml",
		"runtime: docker": "unix:///var/run/cri-dockerd.sock docker.service /etc/docker/daemon.json",
	} {
		var problems problem.List
		says := profiles.Read([]byte(text), "mine.yaml", &problems)
		machines, found := planned(t, small, func(p *profiles.Profile) { p.Runtime = says.Runtime })
		if len(found) > 0 {
			t.Fatalf("%s: %v", text, found)
		}
		conf := contentsOf(t, machines[0], ConfFile)
		for i, name := range []string{"CRI_SOCKET", "RUNTIME_SERVICE", "RUNTIME_CONFIG"} {
			if line := "\n" + name + "=" + strings.Fields(want)[i] + "\n"; !strings.Contains(conf, line) {
				t.Errorf("%s: node.conf has no line %s:\n%s", text, strings.TrimSpace(line), conf)
			}
		}
		if contentsOf(t, machines[0], strings.Fields(want)[2]) == "" {
			t.Errorf("%s: the configuration is empty", text)
		}
		if !slices.ContainsFunc(machines[0].Config.Units, func(u node.Unit) bool {
			return strings.Contains(u.Contents, "\nBefore="+strings.Fields(want)[1]+" ")
		}) {
			t.Errorf("%s: the kernel modules are not loaded before the runtime starts", text)
		}
	}
}

// TestDocuments: the values that package advice checks are those in the machine's files, and a key has its place in the
// spec.
func TestDocuments(t *testing.T) {
	for _, c := range []struct{ program, profile, more, place string }{
		{"containerd", "debian12-containerd", "containerd: {config: {oom_score: -999}}", "oom_score"},
		{"dockerd", "debian12-docker", "docker: {daemon: {log-level: debug}}", "log-level"},
		{"crio", "debian12-crio", "crio: {config: {crio: {log_size_max: 9000}}}", "crio"},
		{"kubeadm", "debian12-containerd", "kubernetes: {patches: {JoinConfiguration: {timeouts: {discovery: 1m0s}}}}", "timeouts"},
	} {
		text := strings.Replace(small, "debian12-containerd", c.profile, 1) + "  " + c.more + "\n"
		machines, problems := planned(t, text)
		if len(problems) > 0 {
			t.Fatalf("%s: %v", c.program, problems)
		}
		i := slices.IndexFunc(machines[0].Documents, func(d ComponentConfig) bool { return d.Program == c.program })
		if i < 0 {
			t.Fatalf("there is no document of %s", c.program)
		}
		document := machines[0].Documents[i]
		var written any
		var err error
		contents := []byte(contentsOf(t, machines[0], document.Path))
		if c.program == "containerd" || c.program == "crio" {
			err = toml.Unmarshal(contents, &written)
		} else {
			err = yaml.Unmarshal(contents, &written)
		}
		if got, want := fmt.Sprint(document.Value), fmt.Sprint(written); err != nil || got != want {
			t.Errorf("%s: the document is %s, and the file has %s: %v", c.program, got, want, err)
		}
		if at := document.PositionOf(c.place); at.Line != 10 || !strings.HasSuffix(at.Path, "."+c.place) {
			t.Errorf("%s: %s is at %v", c.program, c.place, at)
		}
	}
}

// TestKubeletDocument: every machine has the whole configuration of its kubelet, from all places that set some of it.
func TestKubeletDocument(t *testing.T) {
	machines, problems := planned(t, small+"    - {name: w1, role: worker, kubernetes: {kubelet: {config: {maxOpenFiles: 5}}}}\n"+
		"  kubernetes: {patches: {KubeletConfiguration: {maxOpenFiles: 4, registryBurst: 9}}}\n")
	if len(problems) > 0 || len(machines) != 2 {
		t.Fatal(problems)
	}
	for i, want := range []string{"4 9 systemd at 11", "5 9 systemd at 10"} {
		last := machines[i].Documents[len(machines[i].Documents)-1]
		value := last.Value.(map[string]any)
		got := fmt.Sprint(value["maxOpenFiles"], value["registryBurst"], " ", value["cgroupDriver"], " at ",
			last.PositionOf("maxOpenFiles").Line)
		if got != want {
			t.Errorf("machine %d: got %s, want %s", i, got, want)
		}
	}
}
