// Package planetest is for tests only. It makes a control plane in a folder: kubeadm's files, and a server that plays the
// API server and etcd for what the operator asks. All keys are made only for the test. The end-to-end cases Debian12_Restore and
// Debian12_RestoreThree make the same calls of the real programs.
package planetest

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/config"
	"muster/internal/rendezvous/kubernetes"
	"muster/internal/rendezvous/operator"
	"muster/internal/secrets"
	"muster/test/support/clustertest"
	"muster/test/support/etcdtest"
)

// Plane is a control plane of the cluster k8s.
type Plane struct {
	*operator.ControlPlane
	Certificates *clustertest.Certificates
	// Dir has its files, and API is HOST:PORT of its API server.
	Dir, API string
	// Stop switches the API server and etcd off.
	Stop                                func()
	Joined, Leaderless, Corrupt, Breaks atomic.Bool
	// Restored gives etcd another cluster ID.
	Restored atomic.Bool
	// WithoutDNS leaves the Service kube-dns without a pod.
	WithoutDNS atomic.Bool
	// Applied has the data of the record of gen apply, under the keys configmaps and secrets.
	Applied sync.Map
	// Revoked is what the machine knows to be revoked.
	Revoked atomic.Pointer[rendezvous.Revocations]

	t        testing.TB
	mu       sync.Mutex
	database []byte
	ready    map[string]bool
	reported map[string]time.Time
	bindings map[string]json.RawMessage
}

// Secret is in etcd's data, and must be readable nowhere else.
const Secret = "a-secret-made-only-for-tests"

// Revision is the latest one in the database that a Plane begins with.
const Revision = 100

// New makes a control plane that has joined, with Kubernetes 1.21.
func New(t testing.TB, authority *secrets.Authority, name string) *Plane {
	t.Helper()
	p := &Plane{t: t, Dir: t.TempDir(), ready: map[string]bool{}, reported: map[string]time.Time{}, bindings: map[string]json.RawMessage{}}
	p.SetDatabase(etcdtest.Database(t, Revision, slices.Repeat([]byte(Secret), 50)))
	var err error
	p.Certificates, err = clustertest.NewCertificates(net.IPv4(127, 0, 0, 1))
	p.must(err)
	server := httptest.NewUnstartedServer(p.handler())
	server.TLS, server.Config.ErrorLog = p.Certificates.TLS(), log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	p.API, p.Stop = server.Listener.Addr().String(), server.Close

	cfg := config.Config{Cluster: "k8s", Node: name, ControlPlanes: []config.ControlPlane{{Name: name, Address: "127.0.0.1"}},
		DataDir: p.Path("state/rendezvous"), CA: p.Path("rendezvous/ca.crt"), AdminConf: p.Path("admin.conf"), PKI: p.Path("pki"),
		Etcd: server.URL}
	p.Write("admin.conf", p.Certificates.AdminConf(server.URL))
	p.writeManifest("")
	for _, file := range kubernetes.Shared {
		if filepath.Ext(file) == ".crt" {
			p.Write("pki/"+file, p.Certificates.CA)
		} else {
			p.Write("pki/"+file, p.Certificates.Client.Key) // all certificates have this key
		}
	}
	p.must(p.Certificates.WritePKI(cfg.PKI))
	p.Joined.Store(true)
	p.ControlPlane = &operator.ControlPlane{Config: cfg, Log: slog.New(slog.DiscardHandler), Now: time.Now,
		Revocations: func(context.Context) *rendezvous.Revocations { return p.Revoked.Load() },
		Cluster:     &kubernetes.Cluster{AdminConf: cfg.AdminConf, PKI: cfg.PKI, Etcd: cfg.Etcd, Joined: p.Joined.Load}}
	block, _ := pem.Decode(authority.Certificate())
	p.CA, err = x509.ParseCertificate(block.Bytes)
	p.must(err)
	pair, err := authority.ControlPlane(name, []netip.Addr{netip.MustParseAddr("127.0.0.1")})
	p.must(err)
	p.Credential, err = pair.TLS()
	p.must(err)
	return p
}

func (p *Plane) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// Path returns the path of one of the machine's files.
func (p *Plane) Path(name string) string { return filepath.Join(p.Dir, name) }

// Write writes one of the machine's files.
func (p *Plane) Write(name string, data []byte) {
	p.t.Helper()
	p.must(os.MkdirAll(filepath.Dir(p.Path(name)), 0o700))
	p.must(os.WriteFile(p.Path(name), data, 0o600))
}

// WriteJSON writes a file of the document, by its path on a real machine.
func (p *Plane) WriteJSON(path string, value any) {
	p.t.Helper()
	data, err := json.Marshal(value)
	p.must(err)
	p.Write("rendezvous/"+filepath.Base(path), data)
}

// Encrypts makes the API server encrypt at rest, with a file that has this text.
func (p *Plane) Encrypts(text string) {
	p.Write("encryption.yaml", []byte(text))
	p.writeManifest("    - --encryption-provider-config=" + p.Path("encryption.yaml") + "\n")
}

func (p *Plane) writeManifest(flags string) {
	api := netip.MustParseAddrPort(p.API)
	p.Write("manifests/kube-apiserver.yaml", fmt.Appendf(nil, "%s    - --advertise-address=%s\n    - --secure-port=%d\n"+
		"    image: example.com/kube-apiserver:v1.21.14\n", flags, api.Addr(), api.Port()))
}

// SetDatabase sets what etcd's snapshots have.
func (p *Plane) SetDatabase(data []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.database = data
}

// SetReady makes a Node object, or changes it. The kubelet of a node with the name "lost" has been silent for years,
// and that of "renewing" has just renewed its Lease.
func (p *Plane) SetReady(node string, ready bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready[node], p.reported[node] = ready, time.Now()
}

type object = map[string]any

func (p *Plane) handler() http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, answer func(*http.Request) (int, any)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			p.mu.Lock()
			defer p.mu.Unlock()
			status, value := answer(r)
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(value) // fails only if the client has gone
		})
	}
	handle("GET /version", func(*http.Request) (int, any) { return http.StatusOK, object{"gitVersion": "v1.21.14"} })
	handle("GET /api/v1/nodes", p.nodes)
	handle("GET /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases", func(*http.Request) (int, any) {
		return http.StatusOK, object{"items": []object{{"metadata": object{"name": "lost"},
			"spec": object{"renewTime": "2020-01-01T00:00:00.000000Z"}},
			{"metadata": object{"name": "renewing"}, "spec": object{"renewTime": time.Now()}}}}
	})
	handle("GET /api/v1/namespaces/kube-system/endpoints/kube-dns", func(*http.Request) (int, any) {
		if p.WithoutDNS.Load() {
			return http.StatusOK, object{}
		}
		return http.StatusOK, object{"subsets": []object{{"addresses": []object{{"ip": "10.244.0.2"}}}}}
	})
	handle("GET /api/v1/namespaces/kube-system/{kind}/"+rendezvous.AppliedRecordName, func(r *http.Request) (int, any) {
		data, exists := p.Applied.Load(r.PathValue("kind"))
		if !exists {
			return http.StatusNotFound, object{}
		}
		return http.StatusOK, object{"data": data}
	})
	handle("GET /api/v1/namespaces/kube-system", p.authorise)
	const bindings = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
	handle("POST "+bindings, p.bind)
	handle(bindings+"/{name}", p.binding)
	handle("POST /v3/maintenance/status", func(*http.Request) (int, any) {
		status := object{"version": "3.4.13", "dbSize": strconv.Itoa(len(p.database))}
		status["header"] = object{"cluster_id": "3735928559"}
		if p.Restored.Load() {
			status["header"] = object{"cluster_id": "4277009102"}
		}
		if p.Corrupt.Load() {
			status["errors"] = []string{"memberID:1 alarm:CORRUPT "}
		}
		if !p.Leaderless.Load() {
			status["leader"] = "18446744073709551615"
		}
		return http.StatusOK, status
	})
	handle("POST /v3/cluster/member/list", func(*http.Request) (int, any) {
		return http.StatusOK, object{"members": []object{{"ID": "1", "name": p.Config.Node}}}
	})
	mux.HandleFunc("POST /v3/maintenance/snapshot", p.snapshot)
	return mux
}

func (p *Plane) nodes(*http.Request) (int, any) {
	var rows, items []object
	for name, ready := range p.ready {
		cell, status := "NotReady", "Unknown"
		if ready {
			cell, status = "Ready,SchedulingDisabled", "True"
		}
		rows = append(rows, object{"cells": []string{name, cell}})
		items = append(items, object{"metadata": object{"name": name}, "status": object{"conditions": []object{{"type": "Ready",
			"status": status, "lastHeartbeatTime": p.reported[name], "lastTransitionTime": time.Now()}}}})
	}
	return http.StatusOK, object{"rows": rows, "items": items} // as a table and as a list
}

type binding struct {
	Metadata struct{ Name string }
	Subjects []struct{ Name string }
}

func (p *Plane) bind(r *http.Request) (int, any) {
	var b binding
	text, _ := io.ReadAll(r.Body) // a part is no JSON
	if json.Unmarshal(text, &b) != nil {
		return http.StatusBadRequest, nil
	}
	if p.bindings[b.Metadata.Name] != nil {
		return http.StatusConflict, nil
	}
	p.bindings[b.Metadata.Name] = text
	return http.StatusCreated, p.bindings[b.Metadata.Name]
}

func (p *Plane) binding(r *http.Request) (int, any) {
	found := p.bindings[r.PathValue("name")]
	if found == nil {
		return http.StatusNotFound, nil
	}
	if r.Method == http.MethodDelete {
		delete(p.bindings, r.PathValue("name"))
	}
	return http.StatusOK, found
}

func (p *Plane) authorise(r *http.Request) (int, any) {
	for _, text := range p.bindings {
		var b binding
		if json.Unmarshal(text, &b) == nil && slices.Contains(r.TLS.PeerCertificates[0].Subject.Organization, b.Subjects[0].Name) {
			return http.StatusOK, nil
		}
	}
	return http.StatusForbidden, nil
}

// snapshot ends before the digest if the plane Breaks, as if that were the end.
func (p *Plane) snapshot(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	database := p.database
	p.mu.Unlock()
	out, left := json.NewEncoder(w), len(database)
	for part := range slices.Chunk(database, 32<<10) {
		left -= len(part)
		if out.Encode(object{"result": object{"blob": part, "remaining_bytes": strconv.Itoa(left)}}) != nil {
			return
		}
	}
	sum := sha256.Sum256(database)
	if !p.Breaks.Load() {
		_ = out.Encode(object{"result": object{"blob": sum[:]}}) // fails only if the client has gone
	}
}
