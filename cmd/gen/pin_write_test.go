package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Each digest goes into the file that has its URL or version, and replaces only that of a version that is out of use.
func TestPinWrite(t *testing.T) {
	t.Parallel()
	const packed = "\x1f\x8b and so on"
	digest := fmt.Sprintf("%x", sha256.Sum256([]byte(packed)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/index.yaml":
			fmt.Fprint(w, "entries: {web: [{version: v2.0.0, digest: wrong, urls: [web.tgz]}]}")
		case "/v2/db/manifests/1.0.0_b1":
			fmt.Fprintf(w, `{"layers": [{"mediaType": "application/tar+gzip", "digest": "sha256:%s"}]}`, digest)
		default:
			fmt.Fprint(w, packed)
		}
	}))
	defer server.Close()

	// Lines with - are there before, and those with + afterwards.
	files := []string{`
 apiVersion: muster/v1
 kind: Cluster
 spec:
   profile: debian12-containerd
   registries: {"HOST": {insecure: true}}
-  manifests: [http://HOST/a.yaml]
+  manifests: [{url: "http://HOST/a.yaml", sha256: NEW}]
   charts: [{name: db, chart: "oci://HOST/db", version: 1.0.0+b1}]
+  kubernetes:
+    digests:
+      "oci://HOST/db:1.0.0+b1": NEW
`, `
 metadata: {name: k8s}
 spec:
   nodes: [{name: cp, role: control-plane, address: 10.0.0.1}]
   manifests:
     - url: http://HOST/b.yaml # a comment
+      sha256: NEW
   charts:
     - {name: old, repo: "http://HOST", chart: web, version: 0.9.0}
     - {name: web, repo: "http://HOST", chart: web, version: 2.0.0}
     - {name: twin, repo: "http://HOST", chart: web, version: 2.0.0}
   kubernetes:
     digests:
       http://HOST/web:0.9.0: OLD
-      http://HOST/web:1.0.0: OLD
+      "http://HOST/web:2.0.0": NEW
`}
	fill := strings.NewReplacer("HOST", server.Listener.Addr().String(), "NEW", digest, "OLD", strings.Repeat("ab", 32))
	without := func(mark byte, file string) (text string) {
		for line := range strings.Lines(fill.Replace(file)) {
			if line[0] != mark {
				text += line[1:]
			}
		}
		return text
	}
	var paths []string
	for _, file := range files {
		path := filepath.Join(t.TempDir(), "spec.yaml")
		if err := os.WriteFile(path, []byte(without('+', file)), 0o600); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	for _, command := range []string{"pin -write", "pin -write", "check"} {
		var out bytes.Buffer
		p := printingTo(&out, &out)
		p.dial = new(net.Dialer).DialContext
		if p.run(t.Context(), append(strings.Fields(command), "-spec", paths[0], "-spec", paths[1])) != exitGood {
			t.Errorf("gen %s fails: %s", command, &out)
		}
	}
	for i, path := range paths {
		if got, err := os.ReadFile(path); string(got) != without('-', files[i]) {
			t.Errorf("file %d (%v):\n%s", i, err, got)
		}
	}
}
