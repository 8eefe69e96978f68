//go:build e2e

package docs

import (
	"crypto/sha256"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/test/support/publishertest"
)

var renovateBin = flag.String("renovate", "", "directory with Renovate's commands, which make test-renovate installs")

// renovateRepository has specs in both YAML styles, versions that occur twice, and an object of another program.
const renovateRepository = `mkdir k8s && cd k8s
git init -q -b main && git config --global user.name Test && git config --global user.email test@example.com
fingerprint=$(gen secrets -secrets ~/cluster.secrets)
cat >cluster.yaml <<END
# Created with v1.35.11 and the charts 1.0.0.
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian13-containerd
$fingerprint
  kubernetes:
    version: v1.35.11
  cni:
    cilium:
      version: 1.18.1
  charts:
    - version: 1.0.0 # web
      name: web
      repo: https://charts.example.com
      chart: web
    - {name: shop, chart: "oci://oci.example.com/charts/shop", version: 1.0.0}
    - name: cache
      chart: oci://oci.example.com/charts/cache:1.0.0
  nodes:
    - {name: cp1, role: control-plane, address: 10.0.0.11}
END
echo 'spec: {cni: {calico: {version: "v3.31.1"}}}' >staging.yaml
echo '{apiVersion: example.com/v1, kind: Other, spec: {kubernetes: {version: v1.35.11}}}' >other.yaml
gen pin -write
gen golden
git add . && git commit -qm 'Create the cluster'
git clone -q --bare . ~/origin.git && git remote add origin ~/origin.git
`

// TestRenovate runs the real Renovate with the preset, and then the job of docs/generate/renovate.md on each of its branches.
func TestRenovate(t *testing.T) {
	const page = "generate/renovate.md"
	internet := publishertest.New(t)
	internet.Put("files.example.com/tools/muster.json", []byte(read(t, "examples/renovate/muster.json")))
	publishTags(internet, "registry.k8s.io", "v1.35.11", "v1.35.12", "v1.36.4", "v1.36.5-rc.0", "v1.37.3")
	publishTags(internet, "oci.example.com", "1.0.0", "1.2.0")
	publishChart(internet, "charts.example.com", "web", "1.0.0", "1.1.0", "2.0.0")
	publishChart(internet, "helm.cilium.io", "cilium", "1.18.1", "1.19.1", "1.20.1")
	publishChart(internet, "docs.tigera.io/calico/charts", "tigera-operator", "v3.31.1", "v3.31.2")

	home := t.TempDir()
	files := map[string]string{"ca.crt": string(internet.CA), "renovate.json": blockOf(t, page, "1. Enable the preset", "json")}
	for name, text := range files {
		if err := os.WriteFile(home+"/"+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	user := userShell(t, home, "HTTPS_PROXY=http://"+internet.Proxy(""), "SSL_CERT_FILE="+home+"/ca.crt",
		"NODE_EXTRA_CA_CERTS="+home+"/ca.crt", "NODE_COMPILE_CACHE="+home+"/cache", "RENOVATE_X_IGNORE_RE2=true")
	user(renovateRepository + "cp ~/renovate.json . && git add . && git commit -qm 'Enable Renovate' && git push -q origin main")
	// The imitated Gitea has no pull requests, so Renovate only pushes its branches.
	renovate := *renovateBin + "/renovate --platform gitea --token only-for-tests --git-url ssh --pr-creation approval " +
		"--pr-hourly-limit 0 --base-dir ~/renovate --endpoint " + serveGitea(t, home+"/origin.git") + " team/k8s; git fetch -q origin"
	t.Log(user(renovate))

	changes := map[string]string{}
	for branch := range strings.FieldsSeq(user("git -C ~/origin.git branch --list 'renovate/*'")) {
		changes[branch] = strings.TrimSpace(user("git diff -U0 main origin/" + branch + " | sed -n 's/^+ *\\([^+]\\)/\\1/p'"))
	}
	want := map[string]string{
		"renovate/kubernetes-1.35.x":                "version: v1.35.12",
		"renovate/kubernetes-1.x":                   "version: v1.36.4",
		"renovate/cilium-1.x":                       "version: 1.19.1",
		"renovate/calico-3.31.x":                    `spec: {cni: {calico: {version: "v3.31.2"}}}`,
		"renovate/web-1.x":                          "- version: 1.1.0 # web",
		"renovate/web-2.x":                          "- version: 2.0.0 # web",
		"renovate/oci.example.com-charts-shop-1.x":  `- {name: shop, chart: "oci://oci.example.com/charts/shop", version: 1.2.0}`,
		"renovate/oci.example.com-charts-cache-1.x": "chart: oci://oci.example.com/charts/cache:1.2.0",
	}
	if diff := cmp.Diff(want, changes); diff != "" {
		t.Fatalf("the lines that Renovate's branches add:\n%s", diff)
	}

	workflow := blockOf(t, page, "2. Add the job", "yaml")
	user("actionlint - <<'END'\n" + workflow + "END")
	job := stepsOf(t, workflow, "update")[1].Run
	for branch := range want {
		user("git switch -q " + branch + "\n" + job)
		user("gen golden -check -against main")
		head := user("git rev-parse HEAD")
		user(job) // the job's own push starts it again
		if pushed := user("git -C ~/origin.git rev-parse " + branch); pushed != head {
			t.Errorf("%s: origin has %s after the second run of the job, and the first run made %s", branch, pushed, head)
		}
	}
	pinned := user("git show renovate/web-1.x:cluster.yaml")
	if !strings.Contains(pinned, chartDigest("web", "1.1.0")) || strings.Contains(pinned, chartDigest("web", "1.0.0")) {
		t.Errorf("the job has not replaced the chart's digest:\n%s", pinned)
	}

	// Renovate still updates a branch that has the job's commit.
	publishChart(internet, "charts.example.com", "web", "1.0.0", "1.1.0", "1.1.1", "2.0.0")
	t.Log(user("rm -r ~/renovate; " + renovate))
	user("git show origin/renovate/web-1.x:cluster.yaml | grep 'version: 1.1.1 # web'")
}

func packedChart(name, version string) []byte {
	return []byte("\x1f\x8b only for tests: " + name + " " + version)
}

func chartDigest(name, version string) string {
	return fmt.Sprintf("%x", sha256.Sum256(packedChart(name, version)))
}

// publishChart serves a Helm repository with one chart at HOST/PATH.
func publishChart(internet *publishertest.Internet, address, name string, versions ...string) {
	index := "apiVersion: v1\nentries:\n  " + name + ":\n"
	for _, version := range versions {
		file := address + "/" + name + "-" + version + ".tgz"
		index += fmt.Sprintf("    - {name: %s, version: %s, urls: [\"https://%s\"]}\n", name, version, file)
		internet.Put(file, packedChart(name, version))
	}
	internet.Put(address+"/index.yaml", []byte(index))
}

// publishTags serves a registry in which every repository has these tags, and each tag is a chart.
func publishTags(internet *publishertest.Internet, host string, tags ...string) {
	internet.Handle(host, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		repository, tag, isManifest := strings.Cut(r.URL.Path, "/manifests/")
		switch {
		case isManifest:
			fmt.Fprintf(w, `{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
				"config": {"mediaType": "application/vnd.cncf.helm.config.v1+json", "digest": "sha256:%064d", "size": 2},
				"layers": [{"mediaType": "application/vnd.cncf.helm.chart.content.v1.tar+gzip", "digest": "sha256:%s"}]}`,
				0, chartDigest(repository, tag))
		case strings.HasSuffix(r.URL.Path, "/tags/list"):
			_ = json.NewEncoder(w).Encode(map[string]any{"tags": tags}) // the client reports a broken answer
		default:
			fmt.Fprint(w, `{"name": "chart", "version": "1.0.0"}`) // the config blob
		}
	})
}

// serveGitea answers the API calls that Renovate needs to push to a repository in a directory, and returns its URL.
func serveGitea(t *testing.T, repository string) string {
	const user = `{"id": 1, "login": "renovate", "email": "renovate@example.com"}`
	api := http.NewServeMux()
	for pattern, answer := range map[string]string{
		"GET /api/v1/version": `{"version": "1.24.0"}`,
		"GET /api/v1/user":    user,
		"GET /api/v1/repos/team/k8s": fmt.Sprintf(`{"id": 1, "full_name": "team/k8s", "default_branch": "main", "ssh_url": %q, "owner": %s,
			"allow_merge_commits": true, "permissions": {"admin": false, "pull": true, "push": true}}`, repository, user),
		"GET /api/v1/repos/team/k8s/": "[]",
	} {
		api.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, answer)
		})
	}
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	return server.URL
}
