package docs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

func problemsOf(t *testing.T, spec string) []problem.Problem {
	t.Helper()
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(file, []byte(spec), 0o600); err != nil {
		t.Fatal(err)
	}
	var problems problem.List
	if _, err := generate.FromFile(file, generate.ForTests(), &problems); err != nil {
		t.Fatal(err)
	}
	return problems.Sorted()
}

// TestChinaSpecUsesOnlyMirrors uses the check of airGapped, which reports every download from an unlisted host.
func TestChinaSpecUsesOnlyMirrors(t *testing.T) {
	_, section, _ := strings.Cut(read(t, "docs/configure/registries.md"), "## Mirrors in mainland China\n")
	spec := wholeSpec.FindStringSubmatch(section)[1] +
		"  airGapped: {hosts: [mirrors.aliyun.com, ntp.aliyun.com, registry.aliyuncs.com, ghcr.m.daocloud.io, docker.m.daocloud.io, " +
		"k8s.m.daocloud.io]}\n"
	for _, p := range problemsOf(t, spec) {
		t.Error(p)
	}
	if len(problemsOf(t, strings.Replace(spec, "    ghcr.io:\n", "    quay.io:\n", 1))) == 0 {
		t.Error("the check does not notice that flannel's images have no mirror")
	}
}
