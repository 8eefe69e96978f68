package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/config"
	"muster/internal/rendezvous/formation"
	"muster/test/support/clustertest"
)

type noMembers struct{}

func (noMembers) CanRemove(string) error                    { return nil }
func (noMembers) CheckQuorum(context.Context, string) error { return nil }
func (noMembers) Remove(context.Context, string) error      { return nil }

func configIn(dir string) config.Config {
	return config.Config{Node: "cp1", ControlPlanes: []config.ControlPlane{{Name: "cp1"}, {Name: "cp2"}},
		DataDir: filepath.Join(dir, "data"), CA: filepath.Join(dir, "ca.crt"), Done: filepath.Join(dir, "done")}
}

func refusedAt(t *testing.T, cfg config.Config) *formation.RevocationTracker {
	t.Helper()
	revoked, err := loadRevocations(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return revoked
}

func TestRestoreBeginsWithItsOwnControlPlanes(t *testing.T) {
	cfg := configIn(t.TempDir())
	if refusedAt(t, cfg).IsRefused("cp7") {
		t.Error("cp7 is refused without a restore")
	}
	if err := durable.WriteJSON(cfg.Beside(backup.RestoreMarkerPath), backup.RestoreMarker{SHA256: "digest"}); err != nil {
		t.Fatal(err)
	}
	if r := refusedAt(t, cfg); !r.IsRefused("cp7") || !r.IsUnadmitted("cp7") || r.IsRefused("cp2") {
		t.Error("cp7 is let into a restore, or cp2 is not")
	}
	// A cluster that an earlier release has restored may have got further control planes.
	if err := os.WriteFile(cfg.Done, nil, 0o600); err != nil || refusedAt(t, cfg).IsRefused("cp7") {
		t.Errorf("cp7 is locked out: %v", err)
	}
}

func TestBackupsKnowWhatIsRevoked(t *testing.T) {
	cfg := configIn(t.TempDir())
	ctx := t.Context()
	operator := rendezvous.Identity{Role: "operator"}
	n := &node{revoked: refusedAt(t, cfg), service: &rendezvous.Service{Store: rendezvous.NewMemoryStore(), Members: noMembers{},
		Cluster: clustertest.Certain(clustertest.New("")), Log: slog.New(slog.DiscardHandler)}}
	timer := newControlPlaneOperator(cfg, credentials{}, io.Discard)
	if n.revocations(ctx) != nil || timer.Revocations(ctx) != nil {
		t.Error("without a store nothing is said to be revoked")
	}
	if err := errors.Join(n.service.Form(ctx, "u", "cp1"), n.service.RevokeNode(ctx, operator, "cp7"),
		n.service.RevokePool(ctx, operator, "spot")); err != nil {
		t.Fatal(err)
	}
	knows := func(who string, r *rendezvous.Revocations) {
		if r == nil || !slices.Equal(r.Nodes, []string{"cp7"}) || !slices.Equal(r.Pools, []string{"spot"}) {
			t.Errorf("%s has %+v", who, r)
		}
	}
	knows("a backup at once", n.revocations(ctx))
	once, stop := context.WithCancel(ctx)
	n.revoked.Watch(once, n.service, stop)
	knows("the timer", timer.Revocations(ctx))
	n.service.Store = &formation.LateStore{}
	knows("a backup without quorum", n.revocations(ctx))
}
