//go:build e2e

package e2e

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

// Recipes of the docs, as they stand there, in one cluster: an audit log, encrypted secrets, kubelet settings by machine, and a
// registry with a certificate of its own. Helm installs a chart by URL, and kubectl applies a manifest by URL. Kubelets serve
// with certificates of the cluster's CA, which nobody approves by hand.
func TestDebian12_Recipes(t *testing.T) {
	folder := filepath.Join(runs, t.Name()) // of the spec
	must(t, os.MkdirAll(folder, 0o755))
	const registry = gateway + ":8443"
	const more = "spec: {registries: {%q: {ca: ./example-ca.crt}}, kubernetes: {kubelet: {config: {serverTLSBootstrap: true}}}}"
	text := withRecipes(t, debian, fmt.Sprintf(more, registry), "An audit log", "Secrets encrypted at rest", "Kubelet settings by machine")
	serveMirror(t, registry, filepath.Join(folder, "example-ca.crt"), http.NotFoundHandler(), build+"/layer/opt/images/node.tar")

	c := clusterOf(t, withAddons(t, withThresholdsInConfig(t, text)))
	c.edit("nodefs.available: 10%", "nodefs.available: 0.01%") // the host may have less than a tenth of its disk free
	c.boot(three...)
	c.ready(three...)
	c.hasAddons()
	c.servingCertificates()
	c.works() // before the registry, because the kubelet pulls an image again that it has pulled by another name

	c.mustKubectl("create", "deployment", "own", "--image="+registry+"/own/nginx:1.28-alpine")
	c.mustKubectl("rollout", "status", "deployment/own", "--timeout=5m", "--request-timeout=0")
	c.encryptsSecrets()
	c.kubeletSettings()
	audit, err := os.ReadFile(c.machine("k8s-master").path("var/log/kubernetes/audit/audit.log"))
	must(t, err)
	if !bytes.Contains(audit, []byte(`"resource":"secrets","namespace":"default","name":"hidden"`)) {
		t.Error("the audit log does not say that the secret was made")
	}
}

// withThresholdsInConfig moves onFullDisk from the patches to kubelet.config, where a role may replace a threshold.
func withThresholdsInConfig(t testing.TB, text string) string {
	t.Helper()
	spec := parse(t, text)
	for key := range parse(t, "{"+onFullDisk+"}") {
		remove(t, spec, "spec.kubernetes.patches.KubeletConfiguration."+key)
	}
	return encode(t, merge(spec, parse(t, "spec: {kubernetes: {kubelet: {config: {"+onFullDisk+"}}}}")))
}

// clusterWithMirror returns a cluster whose machines have no Kubernetes and no images, and a function that stops their mirror.
// The mirror has a CA of its own, and nothing but what gen lists for the spec.
func clusterWithMirror(t *testing.T) (c *cluster, stop func()) {
	t.Helper()
	folder := filepath.Join(runs, t.Name()) // of the spec
	must(t, os.MkdirAll(folder, 0o755))
	const nginx = "spec: {check: {nginx: {image: \"nginx:1.28-alpine\"}}}" // the test deploys it too, so it has to be listed
	spec := parse(t, withRecipes(t, debian, nginx, "A mirror with its own layout", "A proxy with its own CA"))
	// There is a certificate, and no proxy. The example's machines have packages and images before their first boot.
	for _, unused := range []string{"system.proxy", "packages.preinstalled", "images", "controlPlane.images"} {
		remove(t, spec["spec"], unused)
	}
	fingerprint, err := os.ReadFile(build + "/mirror/kubernetes/FINGERPRINT")
	must(t, err)
	text := strings.NewReplacer("DE15B14486CD377B9E876E1A234654DA9A296436", strings.TrimSpace(string(fingerprint)),
		"192.168.31.5", gateway, "192.168.31.1", gateway).Replace(encode(t, spec))

	authority := filepath.Join(folder, "proxy-ca.crt")
	_, certificate := makeAuthority(t) // gen reads the file, and serveMirror replaces it
	must(t, os.WriteFile(authority, certificate, 0o644))
	must(t, os.WriteFile(filepath.Join(folder, "listed.yaml"), []byte(text), 0o644))
	list := func(what string) []string {
		out, err := exec.Command(build+"/gen", "list", what, "-spec", filepath.Join(folder, "listed.yaml")).Output()
		must(t, err)
		return strings.Fields(string(out))
	}
	images := filepath.Join(folder, "listed.tar")
	copyImages(t, images, list("images"), build+"/layer/opt/images/node.tar", build+"/layer/opt/images/control-plane.tar")
	stop = serveMirror(t, gateway+":443", authority, listedFiles(t, build+"/mirror", list("packages"), list("urls")), images)

	c = clusterOf(t, text)
	c.system.layers = []string{build + "/mirror/image", build + "/root"}
	return c, stop
}

// listedFiles serves the package sources in a folder. Of their packages and keys it has only those that are listed, and packages
// that these depend on.
func listedFiles(t testing.TB, folder string, packages, urls []string) http.Handler {
	t.Helper()
	has := map[string]bool{}
	for _, name := range packages {
		name, _, _ = strings.Cut(name, "=")
		has[name] = true
	}
	indexes, err := filepath.Glob(folder + "/*/Packages")
	must(t, err)
	for range 5 { // as deep as dependencies go
		for _, file := range indexes {
			index, err := os.ReadFile(file)
			must(t, err)
			for _, entry := range strings.Split(string(index), "\n\n") {
				fields := map[string]string{}
				for _, line := range strings.Split(entry, "\n") {
					key, value, _ := strings.Cut(line, ": ")
					fields[key] = value
				}
				for _, other := range regexp.MustCompile(`[,|] *`).Split(fields["Depends"], -1) {
					name, _, _ := strings.Cut(other, " ")
					has[name] = has[name] || has[fields["Package"]]
				}
			}
		}
	}
	files := http.FileServer(http.Dir(folder))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, _, _ := strings.Cut(strings.TrimSuffix(path.Base(r.URL.Path), ".deb"), "_")
		isPackage := strings.HasSuffix(r.URL.Path, ".deb")
		isKey := strings.HasSuffix(r.URL.Path, ".key")
		if (isPackage && !has[name]) || (isKey && !slices.Contains(urls, "https://"+mirror+r.URL.Path)) {
			t.Errorf("a machine asks for %s, which gen does not list", r.URL.Path)
			http.NotFound(w, r)
			return
		}
		files.ServeHTTP(w, r)
	})
}

// copyImages writes an archive with the images of others that are listed, and fails if one is in none of them. As in registryOf
// only the last word of an image's name counts.
func copyImages(t testing.TB, target string, names []string, archives ...string) {
	t.Helper()
	missing := map[string]bool{}
	files := map[string][]byte{}
	for _, name := range names {
		missing[path.Base(name)] = true
	}
	var chosen []archivedImage
	for _, archive := range archives {
		for name, file := range openArchive(t, archive) {
			contents, err := io.ReadAll(file)
			must(t, err)
			files[name] = contents
		}
		var images []archivedImage
		must(t, json.Unmarshal(files["manifest.json"], &images))
		for _, image := range images {
			image.RepoTags = slices.DeleteFunc(image.RepoTags, func(tag string) bool { return !missing[path.Base(tag)] })
			if len(image.RepoTags) > 0 {
				chosen = append(chosen, image)
			}
			for _, tag := range image.RepoTags {
				delete(missing, path.Base(tag))
			}
		}
	}
	if len(missing) > 0 {
		t.Fatalf("gen lists images that no machine of these tests has: %v", slices.Sorted(maps.Keys(missing)))
	}
	manifest, err := json.Marshal(chosen)
	must(t, err)
	files["manifest.json"] = manifest
	file, err := os.Create(target)
	must(t, err)
	defer file.Close()
	archive := tar.NewWriter(file)
	for name, contents := range files {
		must(t, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(contents))}))
		_, err := archive.Write(contents)
		must(t, err)
	}
	must(t, archive.Close())
}

// withRecipes is a spec of test/e2e/specs with more settings, and with recipes of the docs.
func withRecipes(t testing.TB, example, more string, titles ...string) string {
	t.Helper()
	text := readSpec(t, example)
	spec := merge(parse(t, systemOf(t, text).complete(t, text)), parse(t, more))
	for _, title := range titles {
		spec = merge(spec, parse(t, recipe(t, title)[0]))
	}
	return encode(t, spec)
}

// encode returns a spec as a file has it.
func encode(t testing.TB, spec any) string {
	t.Helper()
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	must(t, encoder.Encode(spec))
	return out.String()
}

// remove takes a setting out of a block, by the keys that lead to it.
func remove(t testing.TB, block any, path string) {
	t.Helper()
	settings, _ := block.(map[string]any)
	key, rest, deeper := strings.Cut(path, ".")
	switch value, found := settings[key]; {
	case !found:
		t.Fatalf("there is no %s to remove", path)
	case deeper:
		remove(t, value, rest)
	default:
		delete(settings, key)
	}
}

// encryptsSecrets looks for a secret in etcd's files.
func (c *cluster) encryptsSecrets() {
	c.t.Helper()
	const text = "only-a-test-would-hide-this"
	c.mustKubectl("create", "secret", "generic", "hidden", "--from-literal=text="+text)
	logs, err := filepath.Glob(filepath.Join(c.machine("k8s-master").disk, "etcd/member/wal/*.wal"))
	must(c.t, err)
	var etcd []byte
	for _, name := range logs {
		contents, err := os.ReadFile(name)
		must(c.t, err)
		etcd = append(etcd, contents...)
	}
	if !bytes.Contains(etcd, []byte("/registry/secrets/default/hidden")) || !bytes.Contains(etcd, []byte("k8s:enc:secretbox:v1:first:")) {
		c.t.Error("etcd does not hold an encrypted secret")
	}
	if bytes.Contains(etcd, []byte(text)) {
		c.t.Error("etcd holds a secret that everybody can read")
	}
}

// kubeletSettings asks the kubelets for the configuration that they run with.
func (c *cluster) kubeletSettings() {
	c.t.Helper()
	for _, name := range three {
		running := c.mustKubectl("get", "--raw", "/api/v1/nodes/"+name+"/proxy/configz")
		for _, setting := range []struct {
			want string
			has  bool
		}{
			{`"maxPods":200`, true},
			{`"systemReserved":{"cpu":"500m","memory":"512Mi"}`, true},
			{`"memory.available":"1Gi","nodefs.available":"0.01%","nodefs.inodesFree":"5%"}`, name != "k8s-master"},
		} {
			if strings.Contains(running, setting.want) != setting.has {
				c.t.Errorf("%s: that its kubelet has %s is not %v: %s", name, setting.want, setting.has, running)
			}
		}
	}
}

// recipe returns the blocks of YAML of a section of the pages with recipes.
func recipe(t testing.TB, title string) []string {
	t.Helper()
	var pages []byte
	for _, name := range []string{"configure/recipes.md", "configure/networking.md", "boot/air-gapped.md", "configure/registries.md",
		"configure/disks.md"} {
		page, err := os.ReadFile("../../docs/" + name)
		must(t, err)
		pages = append(append(pages, page...), "\n## \n"...)
	}
	_, text, found := strings.Cut(string(pages), "\n## "+title+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	var blocks []string
	for _, part := range strings.Split(text, "```yaml\n")[1:] {
		block, _, _ := strings.Cut(part, "```\n")
		blocks = append(blocks, block)
	}
	if !found || len(blocks) == 0 {
		t.Fatalf("the docs have no recipe %q", title)
	}
	return blocks
}

func parse(t testing.TB, text string) map[string]any {
	t.Helper()
	var out map[string]any
	must(t, yaml.Unmarshal([]byte(text), &out))
	return out
}

// merge adds one part of a spec to another, as a reader does by hand.
func merge(to, from any) any {
	switch from := from.(type) {
	case map[string]any:
		if to, ok := to.(map[string]any); ok {
			for key, value := range from {
				to[key] = merge(to[key], value)
			}
			return to
		}
	case []any:
		if to, ok := to.([]any); ok {
			return append(to, from...)
		}
	}
	return from
}
