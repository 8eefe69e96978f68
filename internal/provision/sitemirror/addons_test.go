package sitemirror

import (
	"runtime"
	"strings"
	"testing"
)

// fakeHelm prints the chart's manifest.yaml. Like a chart with a ServiceMonitor, it fails without the APIs in the file
// needs. It prints crds.yaml only with --include-crds.
const fakeHelm = `#!/bin/sh
PATH=/usr/bin:/bin
for api in $(tar -xzOf "$3" chart/needs); do echo " $* " | grep -qF " --api-versions=$api " || exit 1; done
case "$*" in *--include-crds*) tar -xzOf "$3" chart/crds.yaml; echo ---;; esac
tar -xzOf "$3" chart/manifest.yaml
`

func testChart(t testing.TB, needs, crds, manifest string) string {
	return string(tarGz(t, "chart/Chart.yaml", "apiVersion: v2\nname: chart\nversion: 1.0.0\n", "chart/needs", needs,
		"chart/crds.yaml", crds, "chart/manifest.yaml", manifest))
}

// planWithHelm must not run in a parallel test, because a concurrent fork would hold Helm's file open while gen starts
// it.
func (s *site) planWithHelm(more string) {
	if runtime.GOOS != "linux" {
		s.t.Skip("gen runs the machines' Helm only on Linux")
	}
	helm := tarGz(s.t, "linux/helm", fakeHelm)
	s.Put("tools.example.com/helm.tar.gz", helm)
	s.plan(debian13, "v1.35.11", more+"\n  architecture: "+runtime.GOARCH+
		"\n  helm: {url: \"https://tools.example.com/helm.tar.gz\", sha256: "+sum(helm)+"}")
	s.publishOS()
}

func TestChartsWithOperatorsAndPlaceholders(t *testing.T) {
	s := newSite(t)
	s.write("operator.tgz", testChart(t, "", `{kind: CustomResourceDefinition, spec: {group: example.com, names: {kind: Shop},
  versions: [{name: v1}]}}
`, `{kind: Pod, spec: {containers: [{image: "quay.io/istio/pilot:1", env: [{name: CSI_IMAGE, value: "quay.io/of/variable:1"}]}]}}`))
	s.write("gateway.tgz", testChart(t, "example.com/v1/Shop monitoring.coreos.com/v1", "",
		`{kind: Pod, spec: {containers: [{image: auto}, {image: $(INJECTED)}, {image: "quay.io/of/gateway:1"}]}}`))
	s.write("broken.tgz", testChart(t, "unknown.example.com/v1", "", ""))
	s.planWithHelm(`  charts: [{name: operator, chart: ./operator.tgz}, {name: broken, chart: ./broken.tgz},
    {name: gateway, chart: ./gateway.tgz}]`)
	s.fillLacks("images-of:broken")
	for image, want := range map[string]bool{"quay.io/of/variable:1": true, "quay.io/of/gateway:1": true, "quay.io/istio/proxyv2:1": true,
		"docker.io/library/auto": false} {
		if s.has(image) != want {
			t.Errorf("%s: want %v", image, want)
		}
	}
	s.serve()
	if found := s.check(); len(found) != 1 || !strings.Contains(found[0], "images-of:broken") {
		t.Errorf("the check finds %q", found)
	}
	s.filler.Skip = []string{"images-of:broken"}
	s.fill()
}

func TestCalicoImagesAreComplete(t *testing.T) {
	s := newSite(t)
	chart := testChart(t, "", "", "")
	s.Put("files.example.com/app.tar", nil)
	plan := func(version, values string) {
		s.write("tigera-operator-"+version+".tgz", chart)
		s.write("crds.tgz", chart)
		s.planWithHelm(`  images: {preload: [{url: "https://files.example.com/app.tar", sha256: ` + sum(nil) + `}]}
  cni: {calico: {chart: ./tigera-operator-` + version + `.tgz, crds: {chart: ./crds.tgz}, values: {` + values + "}}}")
	}
	for _, c := range []struct{ version, values, prefix, images string }{
		{"v3.32.1", "", "quay.io/calico/", "node cni typha kube-controllers apiserver goldmane whisker whisker-backend csi"},
		{"v3.33.1", "", "quay.io/calico/", "node calico third-party-cni-plugins whisker"},
		{"v3.32.1", "installation: {registry: ghcr.io/, imagePath: own, imagePrefix: x-}", "ghcr.io/own/x-", "node typha"},
	} {
		plan(c.version, c.values)
		s.fill()
		for name := range strings.FieldsSeq(c.images) {
			if image := c.prefix + name + ":" + c.version; !s.has(image) {
				t.Errorf("the mirror lacks %s", image)
			}
		}
	}
	plan("v3.99.0", "")
	s.fillLacks("images-of:calico")
}
