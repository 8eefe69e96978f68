package mirror_test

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
	"muster/internal/plan/mirror"
)

// address matches an address in a machine's settings. fetches is false for settings whose addresses are not fetched.
var (
	address = regexp.MustCompile(`https?://[^\s']+`)
	fetches = func(setting string) bool { return !strings.Contains(setting, "PROXY") && !mirror.IsServed[setting] }
)

var chartInRepository = regexp.MustCompile(`^(.*)/([^/]+):([^/:]+)$`)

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
			list := mirror.ListDownloads(version, []plan.Machine{m}, result.Machines)
			for line := range strings.Lines(string(mirror.Contents(m, plan.ConfFile))) {
				name, values, _ := strings.Cut(line, "=")
				for _, url := range address.FindAllString(values, -1) {
					url = strings.TrimRight(url, ")")
					isChart := slices.Contains(list.NamedCharts, chartInRepository.ReplaceAllString(url, "$2 --repo $1 --version $3"))
					if fetches(name) && !slices.Contains(list.URLs, url) && !isChart {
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

func TestSources(t *testing.T) {
	var m plan.Machine
	m.Config.Files = []node.File{
		{Path: "/etc/apt/sources.list.d/a.list", Contents: []byte(`deb https://a.example.com/ bookworm main
deb [signed-by=/key.asc] https://b.example.com/ /
deb [ arch=amd64 signed-by=/key.asc ] https://c.example.com/ / # a comment
# deb https://off.example.com/ /
`)},
		{Path: "/etc/apt/sources.list.d/a.list.disabled", Contents: []byte("deb https://off.example.com/ /\n")},
		{Path: "/etc/apt/sources.list.d/d.sources", Contents: []byte(`Types: deb
URIs: https://d.example.com/
Suites: noble noble-updates
Components: main universe

URIs: https://off.example.com/
Suites: noble
Enabled: no
`)},
		{Path: "/etc/yum.repos.d/e.repo", Contents: []byte(`[e]
baseurl = https://e.example.com/
  https://f.example.com/
#baseurl=https://off.example.com/
[off]
baseurl=https://off.example.com/
enabled=0
[g]
metalink=https://g.example.com/?repo=g
`)},
	}
	want := []string{"a https://a.example.com/ bookworm main", "a https://b.example.com/ /", "a https://c.example.com/ /",
		"d https://d.example.com/ noble main universe", "d https://d.example.com/ noble-updates main universe",
		"e https://e.example.com/ ", "e https://f.example.com/ ", "g https://g.example.com/?repo=g "}
	var got []string
	for _, s := range mirror.PackageSources(m) {
		got = append(got, s.Name+" "+s.URL+" "+s.Suite)
	}
	if !slices.Equal(got, want) {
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
	list := mirror.ListDownloads(result.Machines[0].Version, result.Machines, result.Machines)
	if !slices.Contains(list.Packages, "nfs-utils") || !slices.Contains(list.Packages, "@development") || !slices.Contains(list.URLs, url) {
		t.Errorf("the packages are %q, and the addresses %q", list.Packages, list.URLs)
	}
}
