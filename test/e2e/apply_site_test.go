//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

const (
	applyBuild   = build + "/apply" // what machines/apply/machine.mk made
	olderVersion = "v1.33.4"        // of specs/apply.yaml
	newerVersion = "v1.34.3"        // of specs/prebuilt.yaml
	privateImage = mirror + "/private/nginx:1.28-alpine"
	proxyAddress = gateway + ":3128"
)

// binariesOf has the folder with the binaries of each version.
var binariesOf = map[string]string{olderVersion: applyBuild + "/older/bin", newerVersion: prebuilt + "/bin"}

// minorUpgrade has two versions of Kubernetes, the folders with their binaries, and the binaries that etcd gets on the way.
type minorUpgrade struct {
	from, fromFolder     string
	to, toFolder         string
	patchedEtcd, newEtcd string
}

// prebuiltUpgrade needs no build of Kubernetes, so most cases take it.
var prebuiltUpgrade = minorUpgrade{
	from: olderVersion, fromFolder: binariesOf[olderVersion],
	to: newerVersion, toFolder: binariesOf[newerVersion],
	patchedEtcd: applyBuild + "/patched/etcd", newEtcd: applyBuild + "/newer/etcd",
}

// newerImages are the archives with all images that the upgrade needs.
var newerImages = []string{applyBuild + "/patched/etcd.tar", applyBuild + "/newer/etcd.tar",
	prebuilt + "/layer/opt/images/node.tar", prebuilt + "/layer/opt/images/control-plane.tar"}

// applySite plays the package sources, download sites and registries, with both versions of Kubernetes.
type applySite struct {
	*webServer
	trust    string       // the layer with which machines trust it
	password atomic.Value // of the user puller, for privateImage
}

func serveApplySite(t testing.TB) *applySite {
	t.Helper()
	sites := http.NewServeMux()
	s := &applySite{
		webServer: &webServer{files: sites, lost: map[string]http.HandlerFunc{}},
		trust:     filepath.Join(runs, t.Name(), "image"),
	}
	folders := map[string]string{"": applyBuild + "/mirror", "/flatcar": applyBuild + "/flatcar"}
	folders["/core:/stable:/"+anyMinor.FindString(olderVersion)+"/deb"] = applyBuild + "/mirror/kubernetes-older"
	folders["/core:/stable:/"+anyMinor.FindString(newerVersion)+"/deb"] = applyBuild + "/mirror/kubernetes"
	for version, folder := range binariesOf {
		folders["/release/"+version] = folder
	}
	for prefix, folder := range folders {
		sites.HandleFunc(prefix+"/", func(w http.ResponseWriter, r *http.Request) {
			http.ServeFile(w, r, folder+strings.TrimPrefix(r.URL.Path, prefix))
		})
	}

	for i, file := range newerImages {
		sites.HandleFunc(fmt.Sprintf("/images/%d.tar", i), func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
	}
	const older = applyBuild + "/older/layer/opt/images"
	registry := registryOf(t, append([]string{older + "/node.tar", older + "/control-plane.tar"}, newerImages...)...)
	sites.Handle("/v2/", registry)
	sites.HandleFunc("/v2/private/", func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "puller" || password != s.password.Load() {
			w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		registry.ServeHTTP(w, r)
	})

	trusted := filepath.Join(s.trust, "usr/local/share/ca-certificates/test.crt")
	must(t, os.MkdirAll(filepath.Dir(trusted), 0o755))
	serveTLS(t, gateway+":443", trusted, s)
	serveNames(t, gateway)
	trustIn(t, s.trust, plainRoot, trusted)
	return s
}

// serveSiteProxy is an HTTP proxy that reaches the site and nothing else. So a request for a machine fails if it comes
// here.
func serveSiteProxy(t testing.TB) {
	t.Helper()
	listener, err := net.Listen("tcp", proxyAddress)
	must(t, err)
	server := &http.Server{Handler: http.HandlerFunc(tunnelToSite)}
	go func() { _ = server.Serve(listener) }() // it ends with the case
	t.Cleanup(func() { server.Close() })
}

func tunnelToSite(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodConnect || r.URL.Port() != "443" {
		http.Error(w, "this proxy reaches only the test's site", http.StatusForbidden)
		return
	}
	site, err := net.Dial("tcp", gateway+":443")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer site.Close()
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		defer client.Close()
		_, _ = io.Copy(client, site) // either side may hang up
	}()
	_, _ = io.Copy(site, client)
}
