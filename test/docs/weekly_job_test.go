//go:build e2e

package docs

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/profiles"
	"muster/test/support/publishertest"
)

// TestWeeklyJob checks the repository's workflow with actionlint, and runs its steps as GitHub's runner would. gen
// reaches the test's publishers through a proxy. Nobody can sign with the real keys, so a copy of gen gets the
// fingerprints of the test's.
func TestWeeklyJob(t *testing.T) {
	const workflow = ".github/workflows/weekly.yml"
	if out, err := exec.Command(filepath.Join(*ciTools, "actionlint"), "../../"+workflow).CombinedOutput(); err != nil {
		t.Fatalf("actionlint: %v\n%s", err, out)
	}
	var parsed struct {
		Jobs map[string]struct{ Steps []struct{ ID, Run string } }
	}
	if err := yaml.Unmarshal([]byte(read(t, workflow)), &parsed); err != nil {
		t.Fatal(err)
	}
	steps := map[string]string{}
	for _, step := range parsed.Jobs["publishers"].Steps {
		steps[step.ID] = step.Run
	}

	publishers, minors := allPublishers(t)
	gen, err := os.ReadFile(*ciGen)
	if err != nil {
		t.Fatal(err)
	}
	clone := t.TempDir()
	write := func(name string, data []byte) {
		name = filepath.Join(clone, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, data, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write("bin/gen", publishers.Pin(gen))
	write(".ci/publishers", []byte(read(t, ".ci/publishers")))
	write("ca.crt", publishers.CA)
	proxy := "http://" + publishers.Proxy("")
	run := func(script string, passes bool, pattern string) string {
		t.Helper()
		command := exec.Command("bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", strings.TrimSpace(script))
		command.Dir = clone
		command.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + clone, "RUNNER_TEMP=" + clone, "SSL_CERT_FILE=" + clone + "/ca.crt",
			"HTTPS_PROXY=" + proxy, "HTTP_PROXY=" + proxy}
		out, err := command.CombinedOutput()
		if (err == nil) != passes || !regexp.MustCompile("(?s)"+pattern).Match(out) {
			t.Fatalf("%s: %v, want %s:\n%s", script, err, pattern, out)
		}
		return string(out)
	}

	names := profiles.AllNames()
	all := steps["ask"]
	if testing.Short() {
		names = []string{"centos7-docker", "debian12-containerd", "alma10-containerd"}
		all += " " + strings.Join(names, " ")
	}
	said := run(all, true, `== debian12-containerd, v1.35.12\n.*publishers: the servers have`)
	for _, name := range names {
		if !strings.Contains(said, "== "+name+", amd64\n") {
			t.Errorf("%s was not checked:\n%s", name, said)
		}
	}
	const one = " ubuntu2404-containerd"
	publishers.Handle("ghcr.io", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusProxyAuthRequired) })
	run(steps["ask"]+one, false, `warning: no answer from ghcr.io.*failed: ubuntu2404-containerd, amd64`)
	publishers.Registry("ghcr.io", publishertest.Registry{})
	for _, minor := range minors {
		publishers.PublishKubernetes(minor, publishers.Kubernetes.Copy(publishertest.Created, publishertest.Created.Add(time.Hour)),
			publishertest.Created)
	}
	run(steps["ask"]+one, false, `error: .*expired on 2024-10-20`)

	// make outdated succeeds whatever it finds.
	const current = "muster knows the newest releases"
	if !strings.Contains(read(t, "test/tools/outdated/main.go"), current) {
		t.Errorf("make outdated no longer prints %q", current)
	}
	for text, passes := range map[string]bool{current: true, "v1.99.0 is not known": false} {
		write("Makefile", []byte(".PHONY: outdated\noutdated:\n\t@echo "+text+"\n"))
		run(steps["outdated"], passes, text)
	}
}

// allPublishers has the versions and cloud images of all built-in profiles.
func allPublishers(t *testing.T) (p *publishertest.Publishers, minors []int) {
	var all []*profiles.Profile
	newest := 0
	for _, name := range profiles.AllNames() {
		file, data, err := profiles.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		var problems problem.List
		profile := profiles.Resolve(data, file, &problems).Parse(&problems)
		profile.UseAliasImage(name)
		all = append(all, profile)
		newest = max(newest, profile.Newest().Minor)
	}
	for minor := 30; minor <= newest; minor++ {
		minors = append(minors, minor)
	}
	p = publishertest.NewPublishers(t, minors...)
	for _, profile := range all {
		for _, image := range profile.Image.Sources.Entries {
			p.CloudImage(image.Value.URL.V, image.Value.Checksums.V)
		}
	}
	return p, minors
}
