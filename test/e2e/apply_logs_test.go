//go:build e2e

package e2e

import (
	"crypto/tls"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"muster/internal/secrets"
)

// findsStoppedRuntime breaks containerd's configuration on w1, and finds the cause without SSH.
func (a *managed) findsStoppedRuntime() {
	const config = "/etc/containerd/config.toml"
	a.root("w1", "cp "+config+" /root/config.toml; echo 'not toml' >>"+config+"; systemctl restart containerd || true")
	a.hasProblems("w1: NotReady: container runtime is down; no pod can start there: see `\\S*gen logs w1")
	a.lacks(a.verdict(), "gen remove|gen apply")
	a.says(a.command(0, "logs", "w1"), `(?s)containerd\[\d+\]: .*toml.* kubelet\[\d+\]: `)
	a.lacks(a.command(0, "logs", "w1", "containerd.service", "-since", "10 min ago"), `kubelet\[`)
	applied := a.command(1, "apply", "-yes", "-no-spec", "-reboot=now", "w1")
	a.says(applied, "w1 +not applied: .*container runtime is down")
	removed := a.command(3, "remove", "-yes", "w1")
	a.says(removed, "refused: gen cannot stop it: .*container runtime is down")
	a.lacks(applied+removed, "does not start|waiting:")
	a.root("w1", "cp /root/config.toml "+config+"; systemctl restart containerd")
	a.hasProblems()
	a.nothingLeft()
}

// reportsWithoutSecrets plants secrets in a Secret, an event, an annotation and a journal, and stops w1's kubelet.
func (a *managed) reportsWithoutSecrets() {
	const value, token, password = "Planted-In-A-Secret", "abc123.0123456789abcdef", "planted-in-a-url"
	const text = "marker " + value + " " + token + " https://u:" + password + "@example.com"
	a.query("create", "secret", "generic", "planted", "--from-literal=dsn="+value)
	a.query("annotate", "node", "cp1", "planted="+text)
	a.create("{apiVersion: v1, kind: Event, metadata: {name: planted}, involvedObject: {kind: Node, name: cp1}, message: '" + text + "'}")
	var bundle struct{ Seed []byte }
	must(a.t, json.Unmarshal([]byte(trimmed(a.t, a.onComputer("cluster.secrets"))), &bundle))
	seed := hex.EncodeToString(bundle.Seed)
	a.root("cp1", "echo '"+text+" "+seed+"' | cat - /etc/kubernetes/pki/ca.key >/root/planted\n"+
		"systemd-run --wait --unit=muster-install bash -c 'cat /root/planted; sleep 1'; rm /root/planted")
	keyLines := strings.Split(a.root("cp1", "grep -v -e ----- /etc/kubernetes/pki/ca.key"), "\n")
	a.root("w1", "systemctl stop kubelet")
	a.says(a.command(3, "logs", "w1"), "its kubelet (does not answer|is silent)(?s:.*)sudo journalctl -u kubelet")
	said := a.command(0, "report")
	a.root("w1", "systemctl start kubelet")
	a.says(said, "the report lacks w1: its kubelet")
	file := a.onComputer(regexp.MustCompile(`\S+\.tar\.gz`).FindString(said))
	info, err := os.Stat(file)
	must(a.t, err)
	if info.Mode() != 0o600 {
		a.t.Errorf("%s has the mode %s", file, info.Mode())
	}
	a.says(a.output("tar", "-xzOf", file, "--wildcards", "*/events.txt"), "marker REDACTED REDACTED https://REDACTED@")
	a.says(a.output("tar", "-xzOf", file, "--wildcards", "*/journals/cp1.log"), "marker REDACTED REDACTED https://REDACTED@")
	all := a.output("tar", "-xzOf", file)
	for i, secret := range append(keyLines, value, token, password, seed) {
		if strings.Contains(all, secret) {
			a.t.Errorf("the report has the planted secret %d", i)
		}
	}
	a.hasProblems()
	a.nothingLeft()
}

// readerGetsNoJournal presents the read-only credential to each server on the way to a journal.
func (a *managed) readerGetsNoJournal() {
	a.command(0, "secrets", "-reader", "reader.secrets")
	a.says(a.command(3, "logs", "w1", "-secrets", "reader.secrets"), "read-only credential")
	a.says(a.command(3, "report", "-secrets", "reader.secrets"), "read-only credential")
	var readOnly secrets.ReadOnlyError
	if _, err := secrets.Load(a.onComputer("reader.secrets")); !errors.As(err, &readOnly) {
		a.t.Fatalf("this is no read-only credential: %v", err)
	}
	pair, err := readOnly.Reader.Pair.TLS()
	must(a.t, err)
	config := &tls.Config{InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }}
	client := &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: config}}
	for _, c := range []struct {
		method, url string
		want        int
	}{
		{http.MethodGet, nodeAddress("cp1") + ":7443/v1/status", http.StatusOK},
		{http.MethodPost, nodeAddress("cp1") + ":7443/v1/operator/access", http.StatusForbidden},
		{http.MethodGet, nodeAddress("cp1") + ":6443/api/v1/nodes/w1/proxy/logs/?query=kubelet", http.StatusUnauthorized},
		{http.MethodGet, nodeAddress("w1") + ":10250/logs/?query=kubelet", http.StatusUnauthorized},
	} {
		request, err := http.NewRequest(c.method, "https://"+c.url, strings.NewReader(`{"user": "reader"}`))
		must(a.t, err)
		response, err := client.Do(request)
		must(a.t, err)
		must(a.t, response.Body.Close())
		if response.StatusCode != c.want {
			a.t.Errorf("%s answers %s, want %d", c.url, response.Status, c.want)
		}
	}
}
