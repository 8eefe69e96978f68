//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"muster/internal/base/code"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/test/support/clustertest"
	"muster/test/support/fake"
)

// removalDesk has the real rendezvous of cp1, and a fake cluster that gen reaches with -server.
type removalDesk struct {
	*desk
	cluster *fake.Cluster
}

func newRemovalDesk(t *testing.T) removalDesk {
	const pool = "pools: [{name: p1, role: worker, maxNodes: 2}]"
	d := removalDesk{newDesk(t), fake.New(t, fake.SpecWith(t, pool, fake.NodesNamed("cp1 cp2 cp3 w1 w2")))}
	d.must(os.WriteFile(d.path("cluster.yaml"), fake.SpecText(t, pool, fake.NodesNamed("cp1 cp2 cp3 w1")), 0o644))
	kubernetes := clustertest.New("k8s")
	kubernetes.Init("cp1")
	d.service.Cluster = clustertest.Certain(kubernetes)
	d.service.Members = storeMembers{d.cluster}
	for _, n := range []rendezvous.Node{
		{Name: "cp2", Role: credential.ControlPlane}, {Name: "cp3", Role: credential.ControlPlane},
		{Name: "w1", Role: credential.Worker}, {Name: "w2", Role: credential.Worker},
		{Name: "p1", Role: credential.Worker, Pool: "p1"},
	} {
		n.Machine = n.Name
		n.Closed = true
		record, err := json.Marshal(n)
		d.must(err)
		_, err = d.service.Store.Put(t.Context(), "node/"+n.Name, record, 0)
		d.must(err)
		d.plane.SetReady(n.Name, true)
	}
	return d
}

// storeMembers guard no quorum, so that only the check of gen remove can refuse.
type storeMembers struct{ cluster *fake.Cluster }

func (storeMembers) CanRemove(string) error                        { return nil }
func (storeMembers) CheckQuorum(context.Context, string) error     { return nil }
func (s storeMembers) Remove(_ context.Context, name string) error { return s.cluster.Reopen(name) }

// remove runs gen remove -yes, and returns the cluster's events.
func (d removalDesk) remove(code int, pattern string, args ...string) string {
	d.t.Helper()
	server, stop := d.serveAPI(args)
	defer stop()
	d.gen(code, pattern, append([]string{"remove", "-yes", "-server", server}, args...)...)
	d.cluster.End()
	return d.cluster.Events
}

// serveAPI serves the fake cluster for one run of gen with these arguments.
func (d removalDesk) serveAPI(args []string) (address string, stop func()) {
	var first sync.Once
	api := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first.Do(func() {
			user := strings.TrimPrefix(r.TLS.PeerCertificates[0].Subject.CommonName, rendezvous.UserNamePrefix)
			d.cluster.Begin(fake.Run{User: user, DryRun: slices.Contains(args, "-dry-run"), EndsPods: slices.Contains(args, "-force")})
		})
		d.cluster.ServeHTTP(w, r)
	}))
	api.TLS = d.plane.Certificates.TLS()
	api.TLS.CurvePreferences = []tls.CurveID{tls.X25519} // the quickest
	api.StartTLS()
	return api.Listener.Addr().String(), api.Close
}

func TestRemoveWorkers(t *testing.T) {
	t.Parallel()
	d := newRemovalDesk(t)
	d.cluster.AddPod("bare", "w2", "")
	d.remove(3, "refused: .*-evict default/bare", "w2")
	fake.Says(t, d.remove(0, "permanently deletes the pod default/bare", "-dry-run", "-force", "w2"), "^$")
	fake.Says(t, d.read("cluster.yaml"), "!revoked")
	fake.Says(t, d.remove(0, "w2 is removed from the real cluster.*Wipe it", "-evict", "default/bare", "nodes/w2"),
		"^w2 cordoned true\nevict bare\nw2 retire leave .*\ndelete w2\n$")
	fake.Says(t, d.remove(0, "stays revoked", "w2"), "^$")

	d.cluster.AddLocalVolume("w1")
	d.cluster.Machines["w1"].SwitchOff()
	d.remove(3, "its kubelet is silent", "-force", "w1")
	d.remove(0, "warning: .*loses .*db/data", "-dry-run", "-off", "-force", "w1")
	d.remove(3, "refused: .*db/data", "-off", "w1")
	fake.Says(t, d.remove(0, "the API refuses its Node.*boot a blank machine", "-off", "-lose-volumes", "w1"), "delete w1\n$")

	d.cluster.Machines["p1"].SwitchOff()
	for range 2 {
		d.remove(0, "its place in its pool is free", "-off", "p1")
	}
	fake.Says(t, d.read("cluster.yaml"), "nodes/w2", "!nodes/[wp]1")
	d.gen(0, `w1 +worker +open.*w2 +worker +revoked`, "status")
}

func TestRemoveUpdatesTheBootConfigOfTheReplacement(t *testing.T) {
	t.Parallel()
	d := newRemovalDesk(t)
	d.must(os.WriteFile(d.path("cluster.yaml"), fake.SpecText(t, `system: {sysctl: {vm.swappiness: "7"}}`,
		fake.NodesNamed("cp1 cp2 cp3 w1 w2")), 0o644))
	manifest := d.read("out/manifest.json")
	d.remove(0, "w1 ", "-dry-run", "w1")
	if d.read("out/manifest.json") != manifest {
		t.Error("a dry run has rendered the spec")
	}
	d.remove(0, `its new boot config in \S*out`, "w1")
	fake.Says(t, d.read("out/nodes/w1/files/etc/sysctl.d/kubernetes.conf"), "vm.swappiness = 7")

	d.must(os.RemoveAll(d.path("out")))
	d.remove(0, `a new boot config from \S+ render`, "w2")
	if _, err := os.Stat(d.path("out")); err == nil {
		t.Error("gen remove has created an output directory")
	}
}

func TestRemoveControlPlanes(t *testing.T) {
	t.Parallel()
	d := newRemovalDesk(t)
	d.plane.SetReady("cp3", false)
	d.remove(3, "refused: .*without cp2 the store would lose its quorum", "-dry-run", "cp2")
	d.cluster.Machines["cp3"].SwitchOff()
	d.env["CI"] = "true"
	fake.Says(t, d.remove(2, "the backup would be lost", "-off", "cp3"), "^$")
	d.remove(0, "w1 is removed", "w1") // a worker's removal takes no backup
	d.remove(0, "backup", "-dry-run", "-off", "cp3")
	delete(d.env, "CI")
	fake.Says(t, d.remove(0, `wrote \S+/state/k8s/real-backups/\S+.tar.gz.age.*cp3 is removed`, "-off", "cp3"), "reopen cp3\n$")
	fake.Says(t, d.read("cluster.yaml"), "!revoked")
	d.remove(0, "cp2 +.*it leaves etcd", "-dry-run", "-no-backup", "cp2")
}

// A command without -spec would act on the cluster in cluster.yaml.
func TestRemoveHintsNameTheSpec(t *testing.T) {
	t.Parallel()
	d := newRemovalDesk(t)
	d.must(os.WriteFile(d.path("staging.yaml"), fake.SpecText(t, fake.NodesNamed("cp1 cp2 cp3 w1 w3")), 0o644))
	const flags = ` -spec \S*staging.yaml -secrets \S*cluster.secrets -via `
	staging := []string{"-spec", "staging.yaml", "-secrets", "cluster.secrets"}
	d.remove(3, `revoke w3`+flags, append(staging, "w3")...)

	d.cluster.Machines["cp2"].Answers["etcd"] = ""
	refusal := `"refusals": \[\s+\{\s+"machine": "cp3",\s+"code": "` + code.QuorumAtRisk.String() + `",\s+"text": "[^"]* remove -off cp2`
	d.remove(3, refusal+flags, append(staging, "-json", "cp3")...)
}
