package plan

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/secrets"
	"muster/internal/spec"
	"muster/profiles"
)

// builtin are the built-in profiles.
var builtin = sync.OnceValue(func() map[string]*profiles.Profile {
	all := map[string]*profiles.Profile{}
	for _, name := range profiles.Names(profiles.Builtin) {
		all[name] = readProfile(name)
	}
	return all
})

func readProfile(name string) *profiles.Profile {
	data, _ := profiles.Builtin.ReadFile(name + ".yaml") // it is there
	return profiles.Read(data, name, &problem.List{})
}

// planned returns the plan of a spec with the built-in profiles. A change, if there is one, is made to
// debian12-containerd.
func planned(t *testing.T, text string, change ...func(*profiles.Profile)) ([]Machine, []problem.Problem) {
	t.Helper()
	problems := problem.List{File: "cluster.yaml"}
	cluster := &spec.Cluster{}
	decode.Into(cluster, []byte(text), &problems)
	loaded, facts := maps.Clone(builtin()), spec.Facts{Profiles: map[string]spec.ProfileFacts{}}
	for name, profile := range loaded {
		facts.Profiles[name] = spec.ProfileFacts{DefaultVersion: profile.Kubernetes.Default.V}
	}
	if len(change) > 0 {
		loaded["debian12-containerd"] = readProfile("debian12-containerd")
	}
	for _, c := range change {
		c(loaded["debian12-containerd"])
	}
	cluster.Default(facts)
	machines := Build(Input{
		Cluster: cluster, Profiles: loaded, ReadFile: readTestFile,
		Rendezvous: Rendezvous{Secrets: secrets.Test(), Program: func(string) (node.Program,
			error) {
			return node.Program{SHA256: "digest"}, nil
		}},
	}, &problems)
	return machines, problems.Sorted()
}

// readTestFile reads a file that the test has made, by its absolute path. All others have some data.
func readTestFile(name string) ([]byte, error) {
	if filepath.IsAbs(name) {
		return os.ReadFile(name)
	}
	return []byte("data"), nil
}

const small = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  nodes:
    - name: cp1
      role: control-plane
      address: 10.0.0.1
`

func contentsOf(t *testing.T, m Machine, path string) string {
	t.Helper()
	for _, f := range m.Config.Files {
		if f.Path == path {
			return string(f.Contents)
		}
	}
	t.Fatalf("%s has no %s", m.Config.Name, path)
	return ""
}

// TestOnePathHasOneAuthor: if the spec has a file that muster writes too, there is one problem at the spec's line,
// for any number of machines.
func TestOnePathHasOneAuthor(t *testing.T) {
	const several = small + "    - {name: cp2, role: control-plane, address: 10.0.0.2}\n    - {name: w1, role: worker}\n"
	says := func(path string) string {
		return "Muster writes " + path + " itself; use the field of the spec that the file comes from, or choose another path"
	}
	for file, message := range map[string]string{
		"{path: /etc/containerd/config.toml, contents: mine}": "Muster, kubeadm or the OS writes " +
			"/etc/containerd/config.toml; use containerd.config",
		"{path: /etc/crictl.yaml, contents: mine}":                                         says("/etc/crictl.yaml"),
		"{path: /etc/crictl.yaml, source: \"https://files.example.com/x\", sha256: \"0\"}": says("/etc/crictl.yaml"),
		"{path: /usr/local/bin/rendezvous, source: ./mine}":                                says("/usr/local/bin/rendezvous"),
		"{path: /etc/systemd/network/50-muster-flannel.link, contents: instead of " +
			"the profile}": says("/etc/systemd/network/50-muster-flannel.link"),
	} {
		_, problems := planned(t, several+"  files:\n    - "+file+"\n")
		want := "cluster.yaml:13:14: spec.files[0].path: " + message
		if len(problems) != 1 || problems[0].String() != want {
			t.Errorf("problems are %v, want\n%s", problems, want)
		}
	}
}

// TestOwnersOfFiles: a file in the document and a file from a URL have the same owner if the spec names no group.
func TestOwnersOfFiles(t *testing.T) {
	for owner, want := range map[string]string{"": "root:root", ", owner: admin": "admin:root", ", owner: \"admin:wheel\"": "admin:wheel"} {
		machines, problems := planned(t, small+"      files:\n        - {path: /opt/here, contents: x"+owner+"}\n"+
			"        - {path: /opt/there, source: \"https://files.example.com/x\""+owner+"}\n")
		if len(problems) > 0 {
			t.Fatalf("%s: problems are %v", owner, problems)
		}
		i := slices.IndexFunc(machines[0].Config.Files, func(f node.File) bool { return f.Path == "/opt/here" })
		here := machines[0].Config.Files[i]
		if got := ownerText(here.Owner, here.Group); got != want {
			t.Errorf("%s: the embedded file is %s's, want %s", owner, got, want)
		}
		if conf := contentsOf(t, machines[0], ConfFile); !strings.Contains(conf, "\nDOWNLOAD_OWNERS=("+want+")\n") {
			t.Errorf("%s: the fetched file is not %s's:\n%s", owner, want, conf)
		}
	}
}

// TestModesOfUsersText: only root can read files in which the user may have written passwords.
func TestModesOfUsersText(t *testing.T) {
	machines, problems := planned(t, small+"  cni: {manifests: [./calico.yaml]}\n  containerd: {config: {plugins: "+
		"{io.containerd.grpc.v1.cri: {registry: {configs: {r.example.com: {auth: {password: x}}}}}}}}\n")
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for _, path := range []string{"/etc/containerd/config.toml", manifests + "/00-calico.yaml"} {
		i := slices.IndexFunc(machines[0].Config.Files, func(f node.File) bool { return f.Path == path })
		if i < 0 || machines[0].Config.Files[i].Mode != 0o600 {
			t.Errorf("%s is not there with mode 0600", path)
		}
	}
}

// TestHostsOfManyNodes: with more than a hundred nodes, /etc/hosts has only the control planes and the machine
// itself, and a notice says so.
func TestHostsOfManyNodes(t *testing.T) {
	text := small
	for i := range MaxHosts {
		text += fmt.Sprintf("    - {name: w%03d, role: worker, address: 10.0.1.%d}\n", i, i+1)
	}
	machines, problems := planned(t, text)
	if len(problems) != 1 || problems[0].Severity != problem.Notice {
		t.Errorf("problems are %v", problems)
	}
	whole, problems := planned(t, text[:strings.LastIndex(text, "    - {")])
	if last := fmt.Sprintf(" w%03d\n", MaxHosts-2); len(problems) > 0 || len(whole) != MaxHosts ||
		!strings.Contains(contentsOf(t, whole[0], "/etc/hosts"), last) {
		t.Errorf("%d nodes: problems are %v, or %q is not known", len(whole), problems, last)
	}
	hosts := contentsOf(t, machines[7], "/etc/hosts")
	for name, want := range map[string]bool{"cp1": true, "w006": true, "w007": false, "api.k8s.muster": true} {
		if got := strings.Contains(hosts, " "+name+"\n"); got != want {
			t.Errorf("%s knows %s: %v, want %v", machines[7].Config.Name, name, got, want)
		}
	}
}

func TestEndpointListsTheMachineFirst(t *testing.T) {
	text := strings.Replace(small, "10.0.0.1\n", "10.0.0.1\n    - {name: cp2, role: control-plane, address: 10.0.0.2}\n    - "+
		"{name: cp3, role: control-plane, address: 10.0.0.3}\n", 1)
	machines, _ := planned(t, text)
	for i, want := range []string{"10.0.0.1 10.0.0.2 10.0.0.3", "10.0.0.2 10.0.0.1 10.0.0.3", "10.0.0.3 10.0.0.1 10.0.0.2"} {
		var got []string
		for line := range strings.Lines(contentsOf(t, machines[i], "/etc/hosts")) {
			if address, ok := strings.CutSuffix(line, " api.k8s.muster\n"); ok {
				got = append(got, address)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s asks %v, want %s", machines[i].Config.Name, got, want)
		}
	}
}

// TestSecretFiles: files that only root can read are secret, except those that people have to compare.
func TestSecretFiles(t *testing.T) {
	machines, _ := planned(t, small+`    - name: w1
      role: worker
      files:
        - {path: /etc/a, mode: "0600", contents: a}
        - {path: /etc/b, mode: "0640", contents: a}
        - {path: /etc/c, contents: a}
  users: [{name: admin, sudo: "ALL=(ALL) ALL"}]
  cni: {manifests: [m.yaml]}
  pools: [{name: p, role: worker, maxNodes: 2, containerd: {config: {a: {password: b}}}}]
`)
	want := map[string]string{
		"cp1": keyFile + " /etc/muster/manifests/00-m.yaml", "w1": GrantFile + " /etc/a /etc/b",
		"p": "/etc/containerd/config.toml " + GrantFile,
	}
	for _, m := range machines {
		var secret []string
		for _, f := range m.Config.Files {
			if f.Secret {
				secret = append(secret, f.Path)
			}
			if strings.HasPrefix(f.Path, "/etc/muster/kubeadm-") && f.Mode != 0o600 { // a user may patch secrets into those
				t.Errorf("%s of %s has mode %v", f.Path, m.Config.Name, f.Mode)
			}
		}
		if got := strings.Join(secret, " "); got != want[m.Config.Name] {
			t.Errorf("secret on %s are %s, want %s", m.Config.Name, got, want[m.Config.Name])
		}
	}
}

// TestUserDataLimits: the limits are those in the platforms' documentation, in bytes before base64.
func TestUserDataLimits(t *testing.T) {
	limits := map[string]int{"none": 0, "metal": 0, "libvirt": 0, "proxmox": 1048576, "ec2": 16384, "openstack": 49149, "azure": 65535,
		"gce": 262144, "vsphere": 49149, "hetzner": 32768, "digitalocean": 65536}
	for platform, want := range limits {
		machines, problems := planned(t, small+"  platform: "+platform+"\n")
		if len(problems) > 0 {
			t.Fatalf("%s: problems are %v", platform, problems)
		}
		if c := machines[0].Config; c.UserDataLimit != want || c.TakesBinary != (platform == "ec2") {
			t.Errorf("%s takes %d bytes, binary %v; want %d", platform, c.UserDataLimit, c.TakesBinary, want)
		}
	}
}
