//go:build linux

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/rendezvous"
)

// marked is a cluster whose Nodes have these marks.
type marked struct {
	rendezvous.Cluster
	marks map[string]rendezvous.NodeMarks
}

func (m marked) Marks(context.Context) (map[string]rendezvous.NodeMarks, error) { return m.marks, nil }

// stalled is a store without a quorum.
type stalled struct{ rendezvous.Store }

func (stalled) Get(ctx context.Context, _ string) (rendezvous.Record, error) {
	<-ctx.Done()
	return rendezvous.Record{}, rendezvous.ErrStore
}

func TestStatusCheck(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	// The certificates of this control plane last for a day, so it always has a problem.
	problems := func(want ...string) {
		t.Helper()
		out := d.gen(1, `cluster k8s: \d problems?\n`, "status", "-check")
		_, out, _ = strings.Cut(out, "cluster k8s: ")
		var got []string
		for _, line := range strings.Split(strings.TrimSpace(out), "\n")[1:] {
			if !strings.Contains(line, "the cluster stops when") && !strings.HasPrefix(line, "note: ") {
				got = append(got, line)
			}
		}
		for i := range max(len(got), len(want)) {
			if len(got) != len(want) || !strings.Contains(got[i], want[i]) {
				t.Fatalf("the problems are %q, want %q", got, want)
			}
		}
	}
	d.gen(2, `-pods is for -check`, "status", "-pods")
	d.gen(2, `cannot be combined`, "status", "-check", "-wait")
	problems("w1: it is in the spec and not in the cluster; boot it", "cluster: Kubernetes 1.21 has had no security fixes")
	d.addToSpec("  check: {accept: [spec.kubernetes.version]}\n")
	d.plane.SetReady("w1", false)
	problems("remove -off w1")
	d.gen(0, `"problems": \[.*"machine": "w1",\s+"code": "`+code.NodeNotReady.String()+`",\s+"text": "NotReady.* remove -off w1 -via `,
		"status", "-json")
	d.gen(1, `"machine": "w1"`, "status", "-check", "-json")
	d.plane.SetReady("w1", true)
	problems()

	d.gen(1, `\nnote: cluster: not tested: the pod network, cluster DNS and firewall rules \(add -pods\), image pulls`, "status", "-check")
	d.plane.WithoutDNS.Store(true)
	problems("cluster: no pod of CoreDNS serves")
	d.gen(0, `\ncluster: no pod of CoreDNS serves`, "status")
	d.gen(1, `"code": "`+code.DNSUnavailable.String()+`".*"notes": .*"code": "`+code.NotTested.String(), "status", "-check", "-json")
	d.plane.WithoutDNS.Store(false)

	d.plane.Write("manifests/etcd.yaml", fmt.Appendf(nil, "    - --quota-backend-bytes=1000\n    - --data-dir=%s\n", d.dir))
	d.plane.SetDatabase(make([]byte, 801))
	d.gen(1, `cp1: etcd uses 1 KiB of 1 KiB`, "status", "-check")
	d.gen(0, `"quota": 1000,.*"diskSize": \d+,.*"members": \[`, "status", "-json")
	d.plane.Write("manifests/etcd.yaml", nil)

	result, err := generate.FromFile(d.path("cluster.yaml"), generate.ForTests(), new(problem.List))
	d.must(err)
	digest := result.Machines[1].BootDigest(result.Cluster)
	d.service.Cluster = marked{d.service.Cluster, map[string]rendezvous.NodeMarks{"cp1": {}, "w1": {BootConfig: digest}}}
	problems()
	d.addToSpec("  system: {sysctl: {vm.swappiness: \"3\"}}\n")
	problems("w1: the spec has changed since its boot config")
	d.gen(0, `\nw1: the spec has changed since its boot config; run .\S+ apply -via`, "status")

	d.off()
	d.gen(3, `no control plane answers`, "status", "-check")
}

func TestStatusCheckDoesNotWaitForTheStore(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.service.Store = stalled{d.service.Store}
	begin := time.Now()
	d.gen(1, `cluster: the store of the rendezvous does not answer`, "status", "-check")
	if took := time.Since(begin); took > 20*time.Second {
		t.Errorf("it took %s", took)
	}
}
