//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"muster/internal/kube"
)

// These roots have neither containerd nor Kubernetes.
const (
	plainRoot   = build + "/plain/root"
	plain13Root = build + "/plain13/root"
)

// The README's spec boots two containers that have only Debian 13, and get their addresses by DHCP. They install containerd.io
// and the newest Kubernetes, and pull the images. The spec gets only the keys of the test's servers, and the settings
// without which no kubelet runs in a container.
func TestPlain_FirstScreen(t *testing.T) {
	const mirrored = build + "/plain13/mirror"
	const images = build + "/debian13/layer/opt/images"
	_, text, _ := strings.Cut(read(t, "../../README.md"), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	docker := (&cluster{t: t}).newDockerRepository(mirrored)
	site := packageSite(mirrored)
	site.Handle(dockerPath, docker)
	trust := serveSite(t, site, plain13Root, images+"/node.tar", images+"/control-plane.tar")
	serveNames(t, gateway)
	run(t, "ip", "address", "add", "10.0.2.2/24", "dev", bridge)
	t.Cleanup(func() { run(t, "ip", "address", "delete", "10.0.2.2/24", "dev", bridge) })
	serveDHCPWith(t, "--dhcp-range=10.0.2.0,static", "--dhcp-host=k8s-master,10.0.2.15", "--dhcp-host=k8s-node1,10.0.2.16")

	spec := inContainer(t, text, mirrored)
	remove(t, spec, "spec.network")
	remove(t, spec, "spec.kubernetes.proxy")
	merge(spec["spec"], parse(t, docker.asDockerRepository()))
	c := clusterOf(t, encode(t, spec))
	c.system.layers = []string{trust, mirrored + "/image", plain13Root}
	c.system.kubectl = currentKubectl
	c.boot(two...)
	c.ready(two...)
	if "version: "+c.result.Kubernetes != anyVersion.FindString(text) || !strings.HasPrefix(c.result.Runtime, "containerd 2.") {
		t.Errorf("the machines run Kubernetes %s on %s", c.result.Kubernetes, c.result.Runtime)
	}
	c.works()
	c.hasSoundStatus()
}

// serveSites answers for all sites with the packages of a mirror and the images of a layer. It returns a folder to be laid over
// root, with which machines trust the server.
func serveSites(t testing.TB, mirrored, layer, root string) string {
	t.Helper()
	serveNames(t, gateway)
	return serveDownloads(t, mirrored, root, layer+"/opt/images/node.tar", layer+"/opt/images/control-plane.tar")
}

// serveDownloads is serveSites with the images of any archives, and without DNS.
func serveDownloads(t testing.TB, mirrored, root string, archives ...string) string {
	t.Helper()
	return serveSite(t, packageSite(mirrored), root, archives...)
}

// serveSite is serveDownloads with any files.
func serveSite(t testing.TB, files http.Handler, root string, archives ...string) string {
	t.Helper()
	folder := filepath.Join(runs, t.Name(), "image")
	trusted := filepath.Join(folder, "usr/local/share/ca-certificates/test.crt")
	must(t, os.MkdirAll(filepath.Dir(trusted), 0o755))
	serveMirror(t, gateway+":443", trusted, files, archives...)
	trustIn(t, folder, root, trusted)
	return folder
}

// packageSite serves the package sources of a mirror, also under the paths of pkgs.k8s.io.
func packageSite(mirrored string) *http.ServeMux {
	files := http.NewServeMux()
	packages := http.FileServer(http.Dir(mirrored))
	files.Handle("/", packages)
	files.HandleFunc("/core:/stable:/", func(w http.ResponseWriter, r *http.Request) { // of pkgs.k8s.io
		source, file, _ := strings.Cut(r.URL.Path, "/deb/")
		minor := anyMinor.FindString(source)
		if number, _ := strconv.Atoi(strings.TrimPrefix(minor, "v1.")); number > kube.NewestMinor+1 {
			w.WriteHeader(http.StatusForbidden) // its answer for all that it does not have
			return
		}
		if _, err := os.Stat(filepath.Join(mirrored, "kubernetes", minor, file)); err == nil { // one version has another file
			file = minor + "/" + file
		}
		r.URL.Path = "/kubernetes/" + file
		packages.ServeHTTP(w, r)
	})
	return files
}

// inContainer adds to the spec of gen init what test/e2e/specs/tutorial.yaml has for containers, and the key of the test's
// packages.
func inContainer(t testing.TB, text, mirrored string) map[string]any {
	t.Helper()
	example := readSpec(t, debian)
	container := parse(t, example)
	delete(container, "metadata")
	for _, other := range []string{"profile", "kubernetes.version", "kubernetes.networking", "cni", "packages", "images",
		"controlPlane", "nodes"} {
		remove(t, container["spec"], other)
	}
	spec := merge(parse(t, text), container)
	return merge(spec, withKubernetesKey(t, mirrored, text)).(map[string]any)
}

// withKubernetesKey returns the repository of Kubernetes' packages for a spec's version, with the key of the test's mirror.
func withKubernetesKey(t testing.TB, mirrored, spec string) map[string]any {
	t.Helper()
	source := "https://pkgs.k8s.io/core:/stable:/" + anyMinor.FindString(spec) + "/deb/"
	return parse(t, fmt.Sprintf(`spec: {packages: {source: repositories, repositories: [
  {name: kubernetes, suite: /, baseURL: %q, gpgKeys: [{url: %q, fingerprint: %q}]}]}}`,
		source, source+"Release.key", trimmed(t, mirrored+"/kubernetes/FINGERPRINT")))
}

// genInit returns the spec that gen init writes for a user with a new SSH key in a home folder.
func genInit(t testing.TB, home string, flags ...string) string {
	t.Helper()
	must(t, os.Mkdir(filepath.Join(home, ".ssh"), 0o700))
	run(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(home, ".ssh/id_ed25519"))
	init := exec.Command(build+"/gen", slices.Concat([]string{"init"}, flags, []string{"-"})...)
	init.Env = append(os.Environ(), "HOME="+home)
	spec, err := init.Output()
	must(t, err)
	return string(spec)
}

// trustIn adds a certificate to those that a machine's image trusts.
func trustIn(t testing.TB, image, root, certificate string) {
	t.Helper()
	const bundle = "etc/ssl/certs/ca-certificates.crt"
	all, err := os.ReadFile(filepath.Join(root, bundle))
	must(t, err)
	own, err := os.ReadFile(certificate)
	must(t, err)
	must(t, os.MkdirAll(filepath.Dir(filepath.Join(image, bundle)), 0o755))
	must(t, os.WriteFile(filepath.Join(image, bundle), append(all, own...), 0o644))
}

// serveNames answers every question for the address of a name with this one, because the machines' network has no other server.
// If names are given, no others exist.
func serveNames(t testing.TB, address string, only ...string) {
	t.Helper()
	server, err := net.ListenPacket("udp", address+":53")
	must(t, err)
	t.Cleanup(func() { server.Close() })
	go func() {
		question := make([]byte, 1500)
		for {
			n, from, err := server.ReadFrom(question)
			if err != nil {
				return
			}
			_, _ = server.WriteTo(nameAnswer(question[:n], net.ParseIP(address), only), from) // who gets none asks again
		}
	}()
}

// nameAnswer is an answer of DNS (RFC 1035, section 4): the question, and for type A an address that holds for a minute.
func nameAnswer(question []byte, address net.IP, only []string) []byte {
	const header, ofName, typeA, noSuchName = 12, 4, 1, 3
	end := header + bytes.IndexByte(question[header:], 0) + 1 + ofName
	answer := append([]byte{question[0], question[1], 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, question[header:end]...)
	if len(only) > 0 && !slices.Contains(only, dottedName(question[header:])) {
		answer[3] |= noSuchName
		return answer
	}
	if question[end-3] != typeA {
		return answer // there are none of other types
	}
	answer[7] = 1
	return append(append(answer, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 60, 0, 4), address.To4()...)
}

// dottedName reads the name of a question, in which each label follows its length.
func dottedName(encoded []byte) string {
	var labels []string
	for ; encoded[0] != 0; encoded = encoded[1+encoded[0]:] {
		labels = append(labels, string(encoded[1:1+encoded[0]]))
	}
	return strings.Join(labels, ".")
}

var anyMinor = regexp.MustCompile(`v1\.[0-9]+`)

// anyVersion matches the version of Kubernetes, and not that of flannel.
var anyVersion = regexp.MustCompile(`version: v1\.\S+`)

// readmeCommand returns the words of the README's first command that begins like this.
func readmeCommand(t testing.TB, begins string) []string {
	t.Helper()
	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	text := strings.ReplaceAll(string(readme), "\\\n", " ")
	for line := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSuffix(line, "\n")+" ", begins+" ") {
			command, _, _ := strings.Cut(line, " # ")
			return strings.Fields(command)
		}
	}
	t.Fatalf("the README has no command %s", begins)
	return nil
}
