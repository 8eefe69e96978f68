//go:build e2e

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The chart and the manifest that a web server serves, by file name.
var addons = map[string]string{
	"web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
	"web/templates/web.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}}
data: {greeting: {{ .Values.greeting | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "{{ .Values.image }}"}]}
`,
	"notice.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: notice, namespace: default}\ndata: {text: read me}\n",
}

// withAddons serves a chart and a manifest, and adds them to a spec.
func withAddons(t testing.TB, spec string) string {
	t.Helper()
	folder := t.TempDir()
	for name, text := range addons {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(folder, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644))
	}
	run(t, "tar", "-czf", filepath.Join(folder, "web.tgz"), "-C", folder, "web")
	run(t, "tar", "-czf", filepath.Join(folder, "helm.tar.gz"), "-C", build+"/bin", "--transform", "s|^|linux-amd64/|", "helm")
	serve(t, folder)
	source := func(name string) string {
		return fmt.Sprintf(`"http://%s/%s", sha256: %q`, webAddress, name, digest(t, filepath.Join(folder, name)))
	}
	return strings.Replace(spec, "\nspec:\n", "\nspec:\n"+
		"  helm: {url: "+source("helm.tar.gz")+"}\n"+
		"  charts: [{name: web, namespace: shop, chart: "+source("web.tgz")+", values: {greeting: hello, image: \"nginx:1.28-alpine\"}}]\n"+
		"  manifests: [{url: "+source("notice.yaml")+"}]\n", 1)
}

// hasAddons checks what the add-ons installed.
func (c *cluster) hasAddons() {
	c.t.Helper()
	c.mustKubectl("rollout", "status", "deployment/web", "--namespace=shop", "--timeout=5m", "--request-timeout=0")
	for _, look := range []struct{ want, query string }{
		{"hello", "--namespace=shop configmap/web jsonpath={.data.greeting}"},
		{"read me", "--namespace=default configmap/notice jsonpath={.data.text}"},
		{"deployed", "--namespace=shop secret/sh.helm.release.v1.web.v1 jsonpath={.metadata.labels.status}"},
	} {
		words := strings.Fields(look.query)
		if is := c.mustKubectl("get", words[0], words[1], "-o", words[2]); is != look.want {
			c.t.Errorf("%s is %q, not %q", look.query, is, look.want)
		}
	}
}

// servingCertificates looks at the certificate that each kubelet serves with, and at the logs of a pod on its machine.
func (c *cluster) servingCertificates() {
	c.t.Helper()
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM([]byte(c.mustKubectl("get", "configmap", "kube-root-ca.crt", "-o", `jsonpath={.data.ca\.crt}`))) {
		c.t.Fatal("the cluster's CA cannot be read")
	}
	addresses, err := c.nodes(`{.status.addresses[?(@.type=="InternalIP")].address}`)
	must(c.t, err)
	for node, address := range addresses {
		for _, name := range []string{address, node} {
			c.wait(time.Minute, "the kubelet of "+node+" serves as "+name, func() string {
				connection, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", net.JoinHostPort(address, "10250"),
					&tls.Config{RootCAs: authorities, ServerName: name})
				if err != nil {
					return err.Error()
				}
				must(c.t, connection.Close())
				return ""
			})
		}
		pod := c.mustKubectl("get", "pods", "--namespace=kube-system", "--selector=k8s-app=kube-proxy",
			"--field-selector=spec.nodeName="+node, "-o", "jsonpath={.items[0].metadata.name}")
		if c.mustKubectl("logs", "--namespace=kube-system", "--tail=1", pod) == "" {
			c.t.Errorf("%s has no logs", pod)
		}
	}
	c.t.Logf("requests for certificates:\n%s", c.mustKubectl("get", "csr"))
}
