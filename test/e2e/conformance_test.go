//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"
)

const (
	conformance = build + "/conformance" // what machines/conformance/machine.mk made

	// imageTests use the suite's images between them. They run first, so that a broken image shows at once.
	imageTests = "Sample API Server|DNS for the cluster|Update Demo should create|ImageVolume|privilege escalation when false|" +
		"functioning NodePort service|create Endpoints for Pods matching|ConfigMap should be consumable as environment variable names|" +
		"should not write to root filesystem"
)

// A control plane and two workers with `hardening: cis` install containerd 2 and the newest Kubernetes. Each of Kubernetes'
// conformance tests runs once, and has to pass.
func TestPlain_Conformance(t *testing.T) {
	const mirrored, images = conformance + "/mirror", build + "/debian13/layer/opt/images"
	var listed []any
	must(t, yaml.Unmarshal([]byte(read(t, conformance+"/bin/conformance.yaml")), &listed))
	trust := serveDownloads(t, mirrored, plainRoot, images+"/node.tar", images+"/control-plane.tar", conformance+"/images.tar")
	// With an answer for every name, some tests of the cluster's DNS could not fail.
	serveNames(t, gateway, mirror, "registry.k8s.io", "ghcr.io", "registry-1.docker.io")
	fingerprint := trimmed(t, mirrored+"/kubernetes/FINGERPRINT")
	c := clusterOf(t, strings.Replace(readSpec(t, "conformance.yaml"), strings.Repeat("0", 40), fingerprint, 1))
	c.system.layers = []string{trust, mirrored + "/image", plainRoot}
	c.system.kubectl = currentKubectl
	c.boot(three...)
	c.awaitReady(three...)
	c.writeSuiteScript()
	c.holdAfterBoot()

	passed := c.runSuite("images", "--procs=8", "--focus="+imageTests)
	if t.Failed() && c.hold("failure") != "next" {
		c.heldFailure = true
		return
	}
	// Ginkgo runs the serial tests last, in one process.
	passed += c.runSuite("others", "--procs=8", "--skip="+imageTests)
	t.Logf("%d of %d conformance tests have passed", passed, len(listed))
	if passed != len(listed) {
		t.Error("the tests that passed are not those of conformance.yaml")
	}
}

// suiteScript takes flags of ginkgo. Its environment is empty, because variables can change the suite's images and proxy.
const suiteScript = `#!/bin/sh
exec env -i PATH="$PWD/programs:$PATH" HOME="$PWD" GOGC=200 \
  suite/ginkgo --no-color --silence-skips --timeout=4h --label-filter=Conformance "$@" suite/e2e.test -- \
  --provider=skeleton --kubeconfig="$PWD/admin.conf"
`

// writeSuiteScript writes the script ./conformance next to the spec. On a held cluster it repeats single tests.
func (c *cluster) writeSuiteScript() {
	c.t.Helper()
	kubeconfig := parse(c.t, trimmed(c.t, c.machine("k8s-master").path("etc/kubernetes/admin.conf")))
	merge(kubeconfig["clusters"].([]any)[0], parse(c.t, "cluster: {server: 'https://10.77.0.130:6443'}"))
	must(c.t, os.WriteFile(c.dir+"/admin.conf", []byte(encode(c.t, kubeconfig)), 0o600))
	must(c.t, os.Symlink(absolute(conformance+"/bin"), c.dir+"/suite"))
	must(c.t, os.Symlink(absolute(filepath.Dir(c.system.kubectl)), c.dir+"/programs"))
	must(c.t, os.WriteFile(c.dir+"/conformance", []byte(suiteScript), 0o700))
}

// runSuite runs some of the conformance tests, keeps ginkgo's report under a name, and returns how many have passed.
func (c *cluster) runSuite(name string, flags ...string) int {
	c.t.Helper()
	begin := time.Now()
	ginkgo := exec.Command("./conformance", append(flags, "--output-dir="+absolute(c.kept), "--json-report="+name+".json")...)
	ginkgo.Dir = c.dir
	ginkgo.Stdout = os.Stdout
	ginkgo.Stderr = os.Stderr
	if err := ginkgo.Run(); err != nil {
		c.t.Errorf("ginkgo: %v. On a cluster that -hold keeps, run ./conformance --focus=WORDS to repeat a test", err)
	}
	passed, err := passedTests(filepath.Join(c.kept, name+".json"))
	if err != nil {
		c.t.Error(err)
	}
	c.t.Logf("%s: %d tests have passed in %v", name, passed, time.Since(begin).Round(time.Second))
	return passed
}

// passedTests counts in a report of ginkgo, whose exit status does not tell of tests that have skipped themselves.
func passedTests(report string) (int, error) {
	text, err := os.ReadFile(report)
	if err != nil {
		return 0, err
	}
	var suites []struct {
		SpecReports []struct{ LeafNodeType, State string }
	}
	if err := json.Unmarshal(text, &suites); err != nil {
		return 0, fmt.Errorf("%s: %w", report, err)
	}
	passed := 0
	for _, suite := range suites {
		for _, test := range suite.SpecReports {
			if test.LeafNodeType == "It" && test.State == "passed" {
				passed++
			}
		}
	}
	return passed, nil
}
