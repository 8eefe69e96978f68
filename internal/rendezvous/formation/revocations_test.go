package formation

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

func loadRevocations(t *testing.T, file string) *RevocationTracker {
	t.Helper()
	r, err := LoadRevocationTracker(file, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// revoke makes the nodes revoked in the store, and lets their patience end.
func (r *RevocationTracker) revoke(names ...string) {
	r.trackRevoked(names)
	for name := range r.known {
		r.recordRemoval(name, nil)
	}
	r.updateRefused()
}

// After a restart the list of revoked nodes is the same, without those that were reopened.
func TestRevocations(t *testing.T) {
	file := filepath.Join(t.TempDir(), "data.revoked")
	if loadRevocations(t, file).IsRefused("cp1") {
		t.Error("without a file, cp1 is revoked")
	}
	for _, names := range [][]string{{"w2", "cp1"}, {"cp1"}, {}} {
		loadRevocations(t, file).revoke(names...)
		r := loadRevocations(t, file)
		if r.IsRefused("w2") != (len(names) == 2) || r.IsRefused("cp1") != (len(names) > 0) || r.IsRefused("cp2") {
			t.Errorf("of %v there is %v", names, r.refused)
		}
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
}

// A list that cannot be written still counts, and is written later. If the list cannot be read, the service does not
// start.
func TestRevocationsOnABadDisk(t *testing.T) {
	file := filepath.Join(t.TempDir(), "data.revoked")
	var log strings.Builder
	r, err := LoadRevocationTracker(file, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(file, 0o700); err != nil {
		t.Fatal(err)
	}
	r.revoke("cp1")
	if !r.IsRefused("cp1") {
		t.Error("cp1 is not revoked")
	}
	if _, err := LoadRevocationTracker(file, nil); err == nil {
		t.Error("a folder was read")
	}
	// Other control planes may let cp1 vote only if this one will remember that after a restart.
	for range 2 {
		r.revoke()
		if !slices.Equal(r.refused, []string{"cp1"}) {
			t.Errorf("revoked are %v", r.refused)
		}
	}
	if strings.Count(log.String(), "not written down") != 1 {
		t.Errorf("the log is\n%s", log.String())
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	r.revoke("cp1")
	if !loadRevocations(t, file).IsRefused("cp1") {
		t.Error("after a restart cp1 is not revoked")
	}
}

// A revoked control plane is refused after its removal from the members, or if it delays that. Whoever revoked it
// removes it if possible.
func TestRemovals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		r, err := LoadRevocationTracker(filepath.Join(t.TempDir(), "data.revoked"), slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		r.trackRevoked([]string{"cp1", "cp2"})
		r.updateRefused()
		if r.IsRefused("cp1") || len(r.pendingRemovals()) != 0 {
			t.Errorf("at once cp1 is refused: %v, and %v removed", r.IsRefused("cp1"), r.pendingRemovals())
		}
		time.Sleep(revocationPollInterval)
		if due := r.pendingRemovals(); len(due) != 2 {
			t.Errorf("then %v are removed", due)
		}
		r.recordRemoval("cp1", nil)
		for range 3 {
			r.recordRemoval("cp2", errors.New("no leader"))
		}
		if strings.Count(log.String(), "no leader") != 1 {
			t.Errorf("the log is\n%s", log.String())
		}
		r.updateRefused()
		if !r.IsRefused("cp1") || r.IsRefused("cp2") || !slices.Equal(r.pendingRemovals(), []string{"cp2"}) {
			t.Errorf("refused are cp1 %v and cp2 %v, and %v is removed", r.IsRefused("cp1"), r.IsRefused("cp2"), r.pendingRemovals())
		}
		time.Sleep(memberRemovalTimeout)
		r.updateRefused()
		if !r.IsRefused("cp2") {
			t.Error("cp2 holds it up, and is not refused")
		}
		r.trackRevoked([]string{"cp2"})
		r.updateRefused()
		r.trackRevoked([]string{"cp1", "cp2"})
		r.updateRefused()
		if r.IsRefused("cp1") {
			t.Error("cp1 was reopened and revoked again, and is refused before it is removed")
		}
	})
}

// led is a store that answers while it has a leader.
type led struct {
	rendezvous.Store
	leader *atomic.Bool
}

func (l led) Get(ctx context.Context, key string) (rendezvous.Record, error) {
	if !l.leader.Load() {
		return rendezvous.Record{}, rendezvous.ErrStore
	}
	return l.Store.Get(ctx, key)
}

type noMembers struct{}

func (noMembers) CanRemove(string) error                    { return nil }
func (noMembers) CheckQuorum(context.Context, string) error { return nil }
func (noMembers) Remove(context.Context, string) error      { return nil }

// One of two control planes is revoked, and goes off before it is removed. It is refused anyway, so that the other
// one goes on alone.
func TestRevokedAndGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := &atomic.Bool{}
		leader.Store(true)
		service := &rendezvous.Service{Name: "k8s", Store: led{rendezvous.NewMemoryStore(), leader}, Members: noMembers{},
			Log: slog.New(slog.DiscardHandler)}
		file := filepath.Join(t.TempDir(), "data.revoked")
		r := loadRevocations(t, file)
		if err := service.Form(t.Context(), "uid", "cp0"); err != nil {
			t.Fatal(err)
		}
		operator := rendezvous.Identity{Cluster: "k8s", Role: credential.Operator, Name: "operator"}
		if err := service.RevokeNode(t.Context(), operator, "cp1"); err != nil {
			t.Fatal(err)
		}
		go r.Watch(t.Context(), service, func() {})
		time.Sleep(time.Second)
		if r.IsRefused("cp1") {
			t.Error("it is refused before it could agree to be removed")
		}
		leader.Store(false)
		time.Sleep(memberRemovalTimeout + revocationPollInterval)
		if after := loadRevocations(t, file); !after.IsRefused("cp1") || !r.IsRefused("cp1") {
			t.Errorf("it is not refused, now %v, after a restart %v", r.refused, after.refused)
		}
	})
}

func TestAdmittedStayAfterARestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "data.revoked")
	r := loadRevocations(t, file)
	r.saveStatus(rendezvous.CredentialStatus{Admitted: rendezvous.AdmittedControlPlanes{"cp1", "cp4"}})
	r.revoke("cp7")
	r = loadRevocations(t, file)
	r.AdmitOnly([]string{"cp1"})
	if r.IsRefused("cp4") || !r.IsRefused("cp8") || !r.IsUnadmitted("cp8") || r.IsUnadmitted("cp7") {
		t.Errorf("admitted are %v", r.admitted)
	}
	if err := os.Remove(file); err != nil || loadRevocations(t, file).IsRefused("cp8") {
		t.Errorf("cp8 is refused although the file was removed: %v", err)
	}
}

// A machine that has just joined has not read the list yet, so Admit asks the store.
func TestStoreOfARestoreTakesNoOtherMember(t *testing.T) {
	f := &Formation{Config: Config{Service: &rendezvous.Service{Store: rendezvous.NewMemoryStore(),
		ControlPlanes: func() rendezvous.ControlPlanes { return []string{"cp1", "cp2"} },
		RestoredNodes: func(context.Context, string) (map[string]rendezvous.Role, error) { return nil, nil }}}}
	if own, other := f.refuseRevoked(t.Context(), "cp2"), f.refuseRevoked(t.Context(), "cp7"); own != nil ||
		rendezvous.CodeOf(other) != rendezvous.CodeRevoked {
		t.Errorf("cp2: %v, cp7: %v", own, other)
	}
}
