//go:build e2e

package e2e

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A single machine gets the manual's CoreDNS settings with gen apply, and keeps them in an upgrade. A user then logs in
// with the manual's OIDC kubeconfig. The provider and kubelogin are stand-ins.
func TestApply_Recipes(t *testing.T) {
	a := newManaged(t, takesPods)
	a.gen()
	a.up("cp1")
	a.part("CoreDNS", a.keepsCoreDNSSettings)
	a.part("OIDC", a.logsInWithOIDC)
}

func (a *managed) keepsCoreDNSSettings() {
	const zoneServer = "10.77.0.53"
	run(a.t, "ip", "address", "replace", zoneServer+"/24", "dev", bridge)
	serveNames(a.t, zoneServer)
	// The harness has edited the Corefile, which belongs to kubeadm in a user's cluster.
	a.query("delete", "--ignore-not-found", "-f", "machines/prebuilt/corefile.yaml")
	a.mustKubectl("create", "--field-manager=kubeadm", "-f", "machines/prebuilt/corefile.yaml")

	blocks := recipe(a.t, "CoreDNS settings")
	manifest := strings.Replace(blocks[1], "192.168.31.53", zoneServer, 1)
	manifest = regexp.MustCompile(`(?m)^ *disable .*\n`).ReplaceAllString(manifest, "") // the machines' CoreDNS is too old for it
	must(a.t, os.WriteFile(a.dir+"/coredns.yaml", []byte(manifest), 0o644))
	a.change(strings.TrimPrefix(blocks[0], "spec:\n"))
	a.apply(0, "-yes")
	a.query("-n", "kube-system", "scale", "deployment", "coredns", "--replicas", "3")

	hasSettings := func() {
		a.await(soon, "^3 512Mi$", "-n", "kube-system", "get", "deployment", "coredns", "-o",
			"jsonpath={.spec.replicas} {.spec.template.spec.containers[0].resources.limits.memory}")
		for name, address := range map[string]string{"nas.example.com.": "192.168.31.5", "db.corp.example.com.": zoneServer,
			"example.com.": gateway, "kubernetes.default.svc.cluster.local.": "10.96.0.1"} {
			a.await(soon, "Address: "+address+`\b`, "exec", "deployment/web", "--", "busybox", "nslookup", "-type=a", name)
		}
		a.agrees()
	}
	hasSettings()
	a.upgradeOnce()
	// Only new pods prove that the ConfigMap still has the settings.
	a.query("-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns")
	a.query("-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=15s")
	hasSettings()
}

// upgradeOnce takes the cluster to the newer version, unless an earlier part has.
func (a *managed) upgradeOnce() {
	a.setVersion(newerVersion)
	a.apply(0, "-yes")
	a.runs(newerVersion)
}

func (a *managed) logsInWithOIDC() {
	const issuer = "https://" + mirror + "/id"
	token := serveIssuer(a.t, a.site.files.(*http.ServeMux), issuer)
	ours := strings.NewReplacer("https://id.example.com", issuer)
	a.upgradeOnce() // the recipe's apiVersion needs it
	a.change(ours.Replace(strings.TrimPrefix(recipe(a.t, "OIDC logins, and no anonymous requests")[0], "spec:\n")))
	a.apply(0, "-yes")

	plugin := fmt.Sprintf(`#!/bin/sh
[ "$1 $2 $3" = "get-token --oidc-issuer-url=%s --oidc-client-id=kubernetes" ] || exit 1
echo '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": {"token": "%s"}}'
`, issuer, token)
	must(a.t, os.WriteFile(a.machine("cp1").path("usr/local/bin/kubectl-oidc_login"), []byte(plugin), 0o700))
	blocks := runbookBlocks(a.t, "operate/security.md", 2)
	a.root("cp1", "cd /root\n"+ours.Replace(blocks[0])+"if grep -e client-key -e client-certificate oidc.kubeconfig; then exit 1; fi")
	// The API server fetches the provider's keys in the background.
	a.wait(soon, "the API server accepts the token", func() string {
		out := a.root("cp1", "cd /root; exec 2>&1; set +e\n"+blocks[1]+"true")
		return unless(strings.Contains(out, "oidc:alice"), out)
	})
	const may = "kubectl --kubeconfig /root/oidc.kubeconfig auth can-i "
	a.says(a.root("cp1", may+"list pods"), "^yes$")
	a.says(a.root("cp1", may+"delete pods || true"), "^no$")
}

// serveIssuer publishes the key of an OpenID provider below /id, and returns an ID token for a developer.
func serveIssuer(t testing.TB, site *http.ServeMux, issuer string) string {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	encode := base64.RawURLEncoding.EncodeToString
	for path, answer := range map[string]string{
		"/id/.well-known/openid-configuration": fmt.Sprintf(`{"issuer": %q, "jwks_uri": %q}`, issuer, issuer+"/keys"),
		"/id/keys":                             fmt.Sprintf(`{"keys": [{"kty": "RSA", "e": "AQAB", "n": %q}]}`, encode(key.N.Bytes())),
	} {
		site.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })
	}
	claims := fmt.Appendf(nil, `{"iss": %q, "aud": "kubernetes", "sub": "alice", "groups": ["developers"], "exp": %d}`,
		issuer, time.Now().Add(2*time.Hour).Unix())
	signed := encode([]byte(`{"alg": "RS256"}`)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(signed))
	signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, digest[:])
	must(t, err)
	return signed + "." + encode(signature)
}
