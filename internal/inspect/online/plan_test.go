package online

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"muster/internal/plan"
	"muster/internal/plan/mirror"
	"muster/internal/spec"
)

func goldenSpecs(t *testing.T) []string {
	specs, err := filepath.Glob("../../../test/golden/*/cluster.yaml")
	if err != nil || len(specs) < 20 {
		t.Fatalf("there are %d golden cases (%v)", len(specs), err)
	}
	return specs
}

var hostOfContainerd = regexp.MustCompile(`(?m)^\[host\."(.*)"]`)

// compareWithPlan demands that the check asks for all that gen list prints, at the mirrors that containerd's files have.
func compareWithPlan(t *testing.T, name string, m *machineCheck) {
	list := mirror.ListDownloads(m.Version, []plan.Machine{m.Machine}, m.result.Machines)
	for _, address := range list.URLs {
		isFile := slices.ContainsFunc(m.remoteFiles(), func(f remoteFile) bool { return f.url == address })
		if !isFile && !slices.Contains(m.settings["KEY_URLS"], address) {
			t.Errorf("%s: nothing asks for %s", name, address)
		}
	}
	for _, image := range list.Images {
		if !slices.ContainsFunc(m.images(), func(i mirror.Image) bool { return i.Name == image }) {
			t.Errorf("%s: nothing asks for %s", name, image)
		}
	}
	for _, address := range list.Sources {
		sources := packageManagers[m.Profile.Packages.Manager.V].sources(m)
		if !slices.ContainsFunc(sources, func(s *packageSource) bool { return s.rawURL == address }) {
			t.Errorf("%s: nothing asks %s", name, address)
		}
	}
	for _, f := range m.filesWithPrefix(spec.RegistryFolder) {
		if path.Base(f.Path) != "hosts.toml" || len(m.userFilePaths(f.Path)) > 0 {
			continue
		}
		endpoints := m.registryEndpoints(path.Base(path.Dir(f.Path)))
		hosts := hostOfContainerd.FindAllStringSubmatch(string(f.Contents), -1)
		for i, e := range endpoints[:len(endpoints)-1] {
			if i >= len(hosts) || strings.TrimSuffix(hosts[i][1], "/v2") != strings.TrimSuffix(e.url, "/v2") {
				t.Errorf("%s: the mirror %d is %s, and %s has\n%s", name, i, e.url, f.Path, f.Contents)
			}
		}
		for _, host := range hosts[min(len(hosts), len(endpoints)-1):] {
			if !strings.Contains(host[1], "//"+endpoints[len(endpoints)-1].host()) {
				t.Errorf("%s: nothing asks %s of %s", name, host[1], f.Path)
			}
		}
	}
}
