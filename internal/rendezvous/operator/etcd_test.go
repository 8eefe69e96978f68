//go:build consumers

package operator_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/test/support/planetest"
)

// Each minor version of etcd: a backup of two members whose quota is reached becomes a new cluster, to which a member is added.
func TestRealEtcd(t *testing.T) {
	for _, minor := range []string{"3.4", "3.5", "3.6", "3.7"} {
		t.Run(minor, func(t *testing.T) {
			t.Parallel()
			testEtcd(t, minor)
		})
	}
}

func testEtcd(t *testing.T, minor string) {
	old, identity := newPlane(t, "cp1")
	first, second := newEtcd(t, minor, old, "a"), newEtcd(t, minor, old, "b")
	for _, e := range []*etcd{first, second} {
		e.start("--initial-cluster", "a="+first.peer+",b="+second.peer, "--quota-backend-bytes", "3000000")
	}
	first.until("kv/put", keyValue("kept", "before"), `"revision"`)
	for !strings.Contains(first.call("kv/put", keyValue("large", strings.Repeat("x", 500_000))), "space exceeded") {
		time.Sleep(100 * time.Millisecond)
	}
	first.until("maintenance/status", "{}", "NOSPACE")
	old.Cluster.Etcd = first.client
	if e := old.Health(t.Context()).Etcd; !strings.HasPrefix(e.Version, minor) || e.Size < 2e6 || !e.HasLeader ||
		!slices.Contains(e.Alarms, "NOSPACE") || (minor >= "3.6" && e.Quota != 3e6) {
		t.Errorf("the health is %+v", e)
	}
	was := first.header()
	file, key, mark := fetch(t, old, identity)
	second.kill()
	first.until("maintenance/status", "{}", "no leader")
	trust := backup.TrustAnchor{Cluster: "k8s", CA: old.CA}
	last, _, _ := fetch(t, old, identity)
	if c, err := backup.Read(bytes.NewReader(last), identity, trust, io.Discard); err != nil || !c.Leaderless ||
		c.Revision != was.Revision || !slices.Contains(c.Alarms, "NOSPACE") || len(c.EtcdCluster) < 10 {
		t.Errorf("a backup without a leader: %+v, %v", c.Description, err)
	}
	var part bytes.Buffer
	err := old.Backup(t.Context(), rendezvous.BackupRequest{Recipient: identity.Recipient().String()},
		writerFunc(func(data []byte) (int, error) {
			first.kill()
			return part.Write(data)
		}))
	// The kernel may have taken all of the snapshot before etcd is killed.
	if _, read := backup.Read(&part, identity, trust, io.Discard); (err == nil) != (read == nil) {
		t.Errorf("etcd is killed during a backup: %v, and reading it: %v", err, read)
	}

	blank, _ := newPlane(t, "cp1")
	blank.Joined.Store(false)
	blank.WriteJSON(backup.RestoreMarkerPath, mark)
	must(t, blank.Restore(key, bytes.NewReader(file)))
	restored := newEtcd(t, minor, old, "a")
	restored.peer, mark.PeerURL = first.peer, first.peer
	must(t, blank.RestoreBeforeInit(mark, restored.data))
	if ca, _ := os.ReadFile(blank.Path("pki/ca.crt")); !bytes.Equal(ca, old.Certificates.CA) {
		t.Error("the CA is not that of the backup")
	}
	if err := blank.RestoreBeforeInit(mark, restored.data); err == nil || !strings.Contains(err.Error(), "is not empty") {
		t.Errorf("a restore over data: %v", err)
	}
	alone := []string{"--initial-cluster", "a=" + restored.peer}
	restored.start(alone...)
	restored.until("kv/range", keyValue("kept", ""), text("before"))
	restored.until("kv/put", keyValue("new", "after"), `"revision"`)
	if is := restored.header(); is.Cluster == was.Cluster || is.Revision < was.Revision+1e9 {
		t.Errorf("the cluster was %+v and is %+v", was, is)
	}
	restored.until("kv/range", fmt.Sprintf(`{"key": %q, "revision": %d}`, text("kept"), was.Revision), "compacted")
	if members := restored.call("cluster/member/list", "{}"); strings.Count(members, `"peerURLs"`) != 1 {
		t.Errorf("the members are %s", members)
	}
	restored.kill()
	restored.start(alone...)
	restored.until("kv/range", keyValue("new", ""), text("after"))

	// A member that joins with an empty disk gets all data, and not only what the log has.
	added := newEtcd(t, minor, old, "b")
	restored.until("cluster/member/add", fmt.Sprintf(`{"peerURLs": [%q]}`, added.peer), `"members"`)
	added.start("--initial-cluster", "a="+restored.peer+",b="+added.peer, "--initial-cluster-state", "existing")
	added.until("kv/put", keyValue("both", "two"), `"revision"`)
	added.until("kv/range", keyValue("kept", ""), text("before"))
	if a, b := restored.header(), added.header(); a != b {
		t.Errorf("the members differ: %+v and %+v", a, b)
	}
	old.Cluster.Etcd = added.client
	again, _, _ := fetch(t, old, identity)
	if c, err := backup.Read(bytes.NewReader(again), identity, trust, io.Discard); err != nil || c.Revision != added.header().Revision {
		t.Errorf("a backup of the restored cluster has the revision %d: %v", c.Revision, err)
	}
}

// Every restore deletes the bindings of kubeconfigs. Only a cluster with new CAs loses other objects, and only those
// that Kubernetes creates again.
func TestRealEtcdWithNewCAs(t *testing.T) {
	for _, minor := range []string{"3.4", "3.7"} {
		t.Run(minor, func(t *testing.T) {
			t.Parallel()
			testNewCAs(t, minor)
		})
	}
}

func testNewCAs(t *testing.T, minor string) {
	const recreated = "/registry/configmaps/default/kube-root-ca.crt"
	isStale := map[string]bool{
		recreated: true,
		"/" + strings.Repeat("long-prefix", 20) + "/configmaps/a/kube-root-ca.crt": true,
		"/registry/leases/kube-system/kube-controller-manager":                     true,
		"/registry/leases/kube-system/kube-scheduler":                              true,
		"/registry/configmaps/kube-system/extension-apiserver-authentication":      true,
		"/registry/leases/team/kube-scheduler":                                     false,
		"/registry/configmaps/default/kube-root-ca.crt.old":                        false,
		"/registry/secrets/default/kube-root-ca.crt":                               false,
	}
	old, identity := newPlane(t, "cp1")
	lost := newEtcd(t, minor, old, "a")
	lost.start("--initial-cluster", "a="+lost.peer)
	lost.until("kv/put", keyValue(recreated, "first"), `"revision"`)
	lost.until("kv/deleterange", keyValue(recreated, ""), `"deleted"`)
	for key := range isStale {
		lost.until("kv/put", keyValue(key, "earlier"), `"revision"`)
		lost.until("kv/put", keyValue(key, recreated), `"revision"`) // a value that looks like a stale key
	}
	const bindings = "/registry/clusterrolebindings/"
	// As the API server of Kubernetes 1.33 stores them. A length and a name follow.
	const subject = "\n\x05Group\x12\x19rbac.authorization.k8s.io\x1a"
	const role = "\n\x19rbac.authorization.k8s.io\x12\x0bClusterRole\x1a"
	access := []struct {
		key, value string
		revoked    bool
	}{
		{bindings + "muster:bob", "Group muster:bob:abcdefghij", true},
		{bindings + "muster:carol", "k8s:enc:secretbox:v1:key:unreadable", true},
		{bindings + "muster:viewers", "Group viewers", false},
		{bindings + "muster:ops", subject + "\x03ops" + role + "\x11muster:ops:reader", false},
		{bindings + "muster:applied", `"roleRef":{"kind":"ClusterRole","name":"muster:applied:reader"}`, false},
		{bindings + "muster:dave", subject + "\x16muster:dave:abcdefghij" + role + "\x12muster:dave:reader", true},
		{bindings + "own", "Group own:team", false},
		{"/registry/rolebindings/default/muster:bob", "Group muster:bob:abcdefghij", false},
	}
	for _, binding := range access {
		lost.until("kv/put", keyValue(binding.key, "earlier"), `"revision"`)
		lost.until("kv/put", keyValue(binding.key, binding.value), `"revision"`)
	}
	old.Cluster.Etcd = lost.client
	original, _, _ := fetch(t, old, identity)
	var snapshot bytes.Buffer
	contents, err := backup.Read(bytes.NewReader(original), identity, backup.TrustAnchor{Cluster: "k8s", CA: old.CA}, &snapshot)
	must(t, err)

	for _, newCAs := range []bool{false, true} {
		contents.NewCAs = newCAs
		var file bytes.Buffer
		data := bytes.NewReader(snapshot.Bytes())
		must(t, backup.Write(&file, identity.Recipient(), old.Credential, contents, data, data.Size()))
		fileKey, mark := keyAndMark(t, file.Bytes(), identity)
		blank, _ := newPlane(t, "cp1")
		blank.Joined.Store(false)
		blank.WriteJSON(backup.RestoreMarkerPath, mark)
		must(t, blank.Restore(fileKey, &file))
		restored := newEtcd(t, minor, old, "a")
		mark.PeerURL = restored.peer
		must(t, blank.RestoreBeforeInit(mark, restored.data))
		restored.start("--initial-cluster", "a="+restored.peer)
		for key, stale := range isStale {
			gone := !strings.Contains(restored.until("kv/range", keyValue(key, ""), `"revision"`), `"kvs"`)
			if gone != (stale && newCAs) {
				t.Errorf("with new CAs %v, %s is gone: %v", newCAs, key, gone)
			}
		}
		for _, binding := range access {
			gone := !strings.Contains(restored.until("kv/range", keyValue(binding.key, ""), `"revision"`), `"kvs"`)
			if gone != binding.revoked {
				t.Errorf("with new CAs %v, %s is gone: %v", newCAs, binding.key, gone)
			}
		}
		restored.until("kv/put", keyValue(recreated, "new"), `"revision"`)
		restored.until("kv/range", keyValue(recreated, ""), text("new"))
	}
}

func text(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func keyValue(key, value string) string {
	if value == "" {
		return fmt.Sprintf(`{"key": %q}`, text(key))
	}
	return fmt.Sprintf(`{"key": %q, "value": %q}`, text(key), text(value))
}

// etcd is one real member.
type etcd struct {
	t                           *testing.T
	program, name, client, peer string
	data, certificate, key      string
	http                        *http.Client
	process                     *exec.Cmd
}

func newEtcd(t *testing.T, minor string, p *planetest.Plane, name string) *etcd {
	folder := t.TempDir()
	e := &etcd{t: t, program: "../../../build/tools/etcd-" + minor, name: name, client: "https://" + freeAddress(t),
		peer: "http://" + freeAddress(t), data: filepath.Join(folder, "data"), certificate: filepath.Join(folder, "crt"),
		key: p.Path("pki/etcd/healthcheck-client.key")}
	must(t, os.WriteFile(e.certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificates.Server.Certificate[0]}),
		0o600))
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(p.Certificates.CA)
	e.http = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}}}
	return e
}

func freeAddress(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	return listener.Addr().String()
}

func (e *etcd) start(more ...string) {
	e.t.Helper()
	log, err := os.Create(e.data + ".log")
	must(e.t, err)
	defer log.Close()
	e.process = exec.Command(e.program, append([]string{"--name", e.name, "--data-dir", e.data, "--cert-file", e.certificate,
		"--key-file", e.key, "--listen-client-urls", e.client, "--advertise-client-urls", e.client, "--listen-peer-urls", e.peer,
		"--initial-advertise-peer-urls", e.peer}, more...)...)
	e.process.Stderr = log
	if err := e.process.Start(); err != nil {
		e.t.Fatalf("%v: run make tools", err)
	}
	e.t.Cleanup(e.kill)
}

func (e *etcd) kill() {
	_ = e.process.Process.Kill() // it may be dead already
	_ = e.process.Wait()
}

// call returns the answer or the error.
func (e *etcd) call(path, body string) string {
	response, err := e.http.Post(e.client+"/v3/"+path, "application/json", strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	answer, _ := io.ReadAll(response.Body) // a part does not have what is looked for
	return string(answer)
}

// until repeats a call until its answer has a text.
func (e *etcd) until(path, body, want string) string {
	e.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		answer := e.call(path, body)
		if strings.Contains(answer, want) {
			return answer
		}
		if time.Now().After(end) {
			log, _ := os.ReadFile(e.data + ".log")
			e.t.Fatalf("%s of %s does not say %s: %s\n%s", path, e.name, want, answer, log[max(0, len(log)-3000):])
		}
	}
}

type header struct {
	Cluster  string `json:"cluster_id"`
	Revision int64  `json:"revision,string"`
}

func (e *etcd) header() header {
	var answer struct{ Header header }
	must(e.t, json.Unmarshal([]byte(e.until("kv/range", keyValue("none", ""), `"revision"`)), &answer))
	return answer.Header
}
