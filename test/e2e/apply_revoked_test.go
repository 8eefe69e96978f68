//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// A kubeconfig is revoked after the backup, and its owner keeps calling the API while the cluster is lost and restored. No call
// succeeds, also not after they get a new kubeconfig. An administrator's own ClusterRoleBinding stays.
func TestApply_RestoreRevokes(t *testing.T) {
	a := newManaged(t, takesPods)
	a.gen()
	a.up("cp1")
	a.command(0, "kubeconfig", "-user", "bob", "bob.kubeconfig")
	a.query("create", "clusterrolebinding", "muster:viewers", "--clusterrole=view", "--group=viewers")
	listSecrets := secretsLister(t, filepath.Join(a.dir, "bob.kubeconfig"))
	a.wait(soon, "Bob reads Secrets", func() string { return unless(listSecrets() == http.StatusOK, "he does not") })
	a.command(0, "backup", "before.age")
	a.command(0, "kubeconfig", "-revoke", "bob")
	a.lose("cp1")

	answers := map[int]int{}
	calling, stop := context.WithCancel(t.Context())
	var caller sync.WaitGroup
	defer caller.Wait()
	defer stop()
	caller.Go(func() {
		for ; calling.Err() == nil; time.Sleep(100 * time.Millisecond) {
			answers[listSecrets()]++
		}
	})
	restore := a.startCommand(a.genCommand("restore", "before.age"), t.Output())
	restore.waitFor("Boot these")
	a.boot("cp1")
	a.says(restore.end(0), "issue new ones for everybody who stays")
	a.command(0, "kubeconfig", "-user", "bob", "new.kubeconfig")
	a.says(a.kubectlWith(filepath.Join(a.dir, "new.kubeconfig"), "get", "clusterrolebindings", "-o", "name"), "/muster:viewers")
	stop()
	caller.Wait()
	answers[listSecrets()]++
	if answers[http.StatusOK] > 0 || answers[http.StatusForbidden] == 0 {
		t.Errorf("the revoked kubeconfig has got these status codes: %v", answers)
	}
}

// secretsLister returns a function that calls cp1 with a kubeconfig's certificate, and returns the status code, or 0. It is much
// cheaper than kubectl, so a test can call it often.
func secretsLister(t testing.TB, kubeconfig string) func() int {
	t.Helper()
	user := parse(t, trimmed(t, kubeconfig))["users"].([]any)[0].(map[string]any)["user"].(map[string]any)
	field := func(name string) []byte {
		data, err := base64.StdEncoding.DecodeString(user[name].(string))
		must(t, err)
		return data
	}
	pair, err := tls.X509KeyPair(field("client-certificate-data"), field("client-key-data"))
	must(t, err)
	client := http.Client{Timeout: probeTimeout, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}}}
	return func() int {
		response, err := client.Get("https://" + nodeAddress("cp1") + ":6443/api/v1/secrets")
		if err != nil {
			return 0
		}
		response.Body.Close()
		return response.StatusCode
	}
}
