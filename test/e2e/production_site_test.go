//go:build e2e

package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

const (
	productionBuild = build + "/production" // what machines/production/machine.mk made
	fluxChart       = "oci://ghcr.io/fluxcd-community/charts/flux2"
	fluxVersion     = "2.18.3" // of the example
	newerFlux       = "2.19.0"
	bucketAddress   = gateway + ":9000"
)

// serveProductionSite adds Debian 13's packages, Cilium, PostgreSQL and an OCI chart to the site of gen apply.
func serveProductionSite(t testing.TB) *applySite {
	t.Helper()
	site := serveApplySite(t)
	serveSiteProxy(t)
	site.lose("/debian13/", http.StripPrefix("/debian13", http.FileServer(http.Dir(applyBuild+"/debian13/mirror/debian"))).ServeHTTP)
	site.lose("/cilium.tgz", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, ciliumChart(t)) })
	images := registryOf(t, productionBuild+"/served/cilium.tar", productionBuild+"/served/postgres.tar")
	site.lose("/v2/cilium/", images.ServeHTTP)
	site.lose("/v2/library/postgres/", images.ServeHTTP)
	site.lose("/v2/fluxcd-community/", chartRegistry(t, fluxVersion, newerFlux))
	return site
}

func ciliumChart(t testing.TB) string {
	t.Helper()
	files, err := filepath.Glob(productionBuild + "/served/cilium-*.tgz")
	must(t, err)
	if len(files) != 1 {
		t.Fatalf("want one chart of Cilium, and have %v", files)
	}
	return files[0]
}

// chartRegistry serves versions of machines/production/chart.yaml as an OCI registry does.
func chartRegistry(t testing.TB, versions ...string) http.HandlerFunc {
	t.Helper()
	contents := map[string]string{} // by digest or tag
	add := func(mediaType, text string) map[string]any {
		sum := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(text)))
		contents[sum] = text
		return map[string]any{"mediaType": mediaType, "digest": sum, "size": len(text)}
	}
	for _, version := range versions {
		folder := t.TempDir()
		metadata := fmt.Sprintf(`{"apiVersion": "v2", "name": "flux2", "version": %q}`, version)
		must(t, os.MkdirAll(folder+"/flux2/templates", 0o755))
		must(t, os.WriteFile(folder+"/flux2/Chart.yaml", []byte(metadata), 0o644))
		run(t, "cp", "machines/production/chart.yaml", folder+"/flux2/templates/")
		run(t, "cp", "-r", productionBuild+"/flux-crds", folder+"/flux2/templates/") // Flux's chart has them there too
		run(t, "tar", "-czf", folder+"/chart.tgz", "-C", folder, "flux2")
		manifest, err := json.Marshal(map[string]any{
			"schemaVersion": 2, "mediaType": manifestType,
			"config": add("application/vnd.cncf.helm.config.v1+json", metadata),
			"layers": []any{add("application/vnd.cncf.helm.chart.content.v1.tar+gzip", read(t, folder+"/chart.tgz"))},
		})
		must(t, err)
		add(manifestType, string(manifest))
		contents[version] = string(manifest)
	}
	return func(w http.ResponseWriter, r *http.Request) {
		text, found := contents[path.Base(r.URL.Path)]
		if !found {
			http.NotFound(w, r)
			return
		}
		if strings.Contains(r.URL.Path, "/manifests/") {
			w.Header().Set("Content-Type", manifestType)
		}
		w.Header().Set("Docker-Content-Digest", fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(text))))
		w.Header().Set("Content-Length", fmt.Sprint(len(text)))
		fmt.Fprint(w, text)
	}
}

// serveDockerRepository stands in for the repository of the example's profile. Only the key differs from the profile.
func (p *production) serveDockerRepository() {
	p.t.Helper()
	docker := p.newDockerRepository(applyBuild + "/debian13/mirror")
	p.site.lose(dockerPath, docker.ServeHTTP)
	p.change(docker.asDockerRepository())
}

// serveBucket starts an S3 server with one bucket, and returns the example's rclone configuration for it.
func serveBucket(t testing.TB) string {
	t.Helper()
	const id, key = "tester", "only-for-tests"
	const backend = "127.0.0.1:9001"
	buckets := t.TempDir()
	must(t, os.Mkdir(buckets+"/production-backups", 0o755))
	serveBucketPolicy(t, backend)
	server := exec.Command(productionBuild+"/rclone/bin/rclone", "serve", "s3", "--addr", backend, buckets)
	server.Env = []string{"HOME=" + t.TempDir(), fmt.Sprintf(`RCLONE_AUTH_KEY="%s,%s"`, id, key)}
	must(t, server.Start())
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may have failed, which the missing backups show
		_ = server.Wait()
	})
	return strings.NewReplacer("https://s3.example.com", "http://"+bucketAddress, "replace-this-example-id", id,
		"replace-this-example-key", key).Replace(read(t, "../../examples/production/private.example/rclone.conf"))
}

// serveBucketPolicy limits the key to the objects of existing buckets: it denies CreateBucket, and forwards other requests.
func serveBucketPolicy(t testing.TB, backend string) {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: backend})
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		namesObject := strings.Contains(strings.Trim(r.URL.Path, "/"), "/")
		if r.Method == http.MethodPut && !namesObject {
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	})}
	listener, err := net.Listen("tcp", bucketAddress)
	must(t, err)
	go func() { _ = server.Serve(listener) }() // it ends with the case
	t.Cleanup(func() { server.Close() })
}

// blankDisk returns a loop device. The kernel frees it when the test and its machines have ended, in whichever way.
func blankDisk(t testing.TB, file string) string {
	t.Helper()
	run(t, "truncate", "--size=1G", file)
	name, err := exec.Command("losetup", "--find", "--show", file).Output()
	must(t, err)
	device, err := os.Open(strings.TrimSpace(string(name)))
	must(t, err)
	t.Cleanup(func() { device.Close() })
	run(t, "losetup", "--detach", device.Name())
	return device.Name()
}
