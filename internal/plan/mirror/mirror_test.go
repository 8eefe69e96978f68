package mirror

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/kube"
	"muster/internal/node"
	"muster/internal/plan"
)

// address matches an address in a machine's settings. fetches is false for settings whose addresses are not fetched.
var (
	address = regexp.MustCompile(`https?://[^\s']+`)
	fetches = func(setting string) bool { return !strings.Contains(setting, "PROXY") && !isServed[setting] }
)

// TestEveryAddress: each address that the scripts of a machine are given is in the list, whatever the spec.
func TestEveryAddress(t *testing.T) {
	specs, err := filepath.Glob("../../../test/golden/*/cluster.yaml")
	if err != nil || len(specs) < 20 {
		t.Fatalf("there are %d golden cases (%v)", len(specs), err)
	}
	found := 0
	for _, spec := range specs {
		var problems problem.List
		result, err := generate.FromFile(spec, generate.ForTests(), &problems)
		if err != nil || problems.Failed() {
			t.Fatalf("%s: %v %v", spec, err, problems.Sorted())
		}
		version, err := kube.Parse(result.Cluster.Spec.Kubernetes.Version.V)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range result.Machines {
			list := Of(version, []plan.Machine{m}, result.Machines)
			for line := range strings.Lines(string(contents(m, plan.ConfFile))) {
				name, values, _ := strings.Cut(line, "=")
				for _, url := range address.FindAllString(values, -1) {
					url = strings.TrimRight(url, ")")
					if fetches(name) && !slices.Contains(list.URLs, url) {
						t.Errorf("%s: %s fetches %s of %s, which is not in the list", spec, m.Config.Name, url, name)
					}
					found++
				}
			}
			for _, image := range list.Images {
				if strings.HasSuffix(image, ":") {
					t.Errorf("%s: %s has no tag", spec, image)
				}
			}
		}
	}
	if found < 50 {
		t.Errorf("the settings of all cases have only %d addresses", found)
	}
}

func TestAptSources(t *testing.T) {
	const sources = `deb https://a.example.com/ bookworm main
deb [signed-by=/key.asc] https://b.example.com/ /
deb [ arch=amd64 signed-by=/key.asc ] https://c.example.com/ /
# deb https://off.example.com/ /
`
	var m plan.Machine
	m.Config.Files = []node.File{{Path: "/etc/apt/sources.list.d/a.list", Contents: []byte(sources)}}
	want := []string{"https://a.example.com/", "https://b.example.com/", "https://c.example.com/"}
	if got := sourcesOf(m); !slices.Equal(got, want) {
		t.Errorf("the sources are %q, not %q", got, want)
	}
}

// TestOwnPackages: the list has the spec's own packages in each form that yum takes.
func TestOwnPackages(t *testing.T) {
	const url = "https://example.com/epel-release-9.rpm"
	const text = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: el9-containerd
  packages: {extra: [nfs-utils, "@development", "` + url + `"]}
  users: [{name: admin, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1}]
`
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var problems problem.List
	result, err := generate.FromFile(file, generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	list := Of(result.Machines[0].Version, result.Machines, result.Machines)
	if !slices.Contains(list.Packages, "nfs-utils") || !slices.Contains(list.Packages, "@development") || !slices.Contains(list.URLs, url) {
		t.Errorf("the packages are %q, and the addresses %q", list.Packages, list.URLs)
	}
}
