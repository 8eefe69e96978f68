//go:build linux

package main

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/config"
	"muster/internal/secrets/credential"
)

func (anyMembers) CheckQuorum(context.Context, string) error { return nil }

func TestSpecKeepsRevocations(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.runKubernetes()
	before := d.read("cluster.yaml")
	d.must(d.service.RevokePool(t.Context(), rendezvous.Identity{Role: credential.Operator}, "earlier"))
	d.gen(0, `node w1 is revoked\ngen: cluster.yaml has a new list under revoked`, "revoke", "w1")
	if code := d.options(io.Discard).run(t.Context(), []string{"-out", "listed"}); code != exitGood {
		t.Fatalf("gen ends with %d", code)
	}
	if got := d.read("listed/nodes/cp1/files" + config.RevokedPath); got != `{"nodes":["w1"],"pools":["earlier"]}`+"\n" {
		t.Errorf("a new control plane gets %q", got)
	}
	if _, err := os.Stat(d.path("listed/nodes/w1/files") + config.RevokedPath); err == nil {
		t.Error("a worker gets the list")
	}
	d.gen(0, `w1 is reopened`, "reopen", "w1")
	d.gen(0, `earlier is reopened`, "reopen", "earlier")
	if after := d.read("cluster.yaml"); after != before {
		t.Errorf("the spec is not as it was:\n%s", after)
	}

	d.must(os.Chmod(d.path("cluster.yaml"), 0o444))
	d.gen(0, `w1 is revoked\ngen: warning: .*read-only.*add revoked: \[nodes/w1\]`, "revoke", "w1")
	if strings.Contains(d.read("cluster.yaml"), "revoked") {
		t.Error("a read-only spec was changed")
	}
}

func TestControlPlaneThatTheSpecRevokesIsNotRestored(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.gen(0, `wrote`, "backup", "file")
	d.must(os.WriteFile(d.path("cluster.yaml"), []byte(d.read("cluster.yaml")+"  revoked: [nodes/cp1]\n"), 0o644))
	d.gen(3, `cp1 was revoked.*remove it from the spec`, "restore", "file", "-timeout", "20ms")
}
