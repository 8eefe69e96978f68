package operator_test

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"testing"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/test/support/etcdtest"
	"muster/test/support/planetest"
)

// sent returns a blank machine that is sent a backup of old, with its mark and its answer.
func sent(t *testing.T, old *planetest.Plane) (*planetest.Plane, backup.RestoreMarker, error) {
	blank, identity := newPlane(t, "cp1")
	file, key, mark := fetch(t, old, identity)
	blank.Joined.Store(false)
	blank.WriteJSON(backup.RestoreMarkerPath, mark)
	return blank, mark, blank.Restore(key, bytes.NewReader(file))
}

func TestRevocationsTravelInTheBackup(t *testing.T) {
	for _, revoked := range []*rendezvous.Revocations{nil, {Nodes: []string{"cp7"}, Pools: []string{"spot"}}} {
		old, _ := newPlane(t, "cp1")
		old.Revoked.Store(revoked)
		blank, _, err := sent(t, old)
		must(t, err)
		got, err := blank.RestoredRevocations()
		if err != nil || (revoked != nil && !reflect.DeepEqual(got, *revoked)) {
			t.Errorf("%+v became %+v, %v", revoked, got, err)
		}
	}
}

func TestBackupDoesNotChooseWhereItIsWritten(t *testing.T) {
	old, _ := newPlane(t, "cp1")
	old.Encrypts("forged")
	blank, mark, err := sent(t, old)
	must(t, errors.Join(err, os.Remove(old.Path("encryption.yaml"))))
	must(t, blank.RestoreBeforeInit(mark, t.TempDir()))
	if _, err := os.Stat(old.Path("encryption.yaml")); err == nil {
		t.Error("the path in the backup is written")
	}
}

// bbolt would panic at it.
func TestDamagedDatabaseIsNotRestored(t *testing.T) {
	old, _ := newPlane(t, "cp1")
	old.SetDatabase(etcdtest.Damaged(etcdtest.Database(t, 500, make([]byte, 300)), 20))
	if blank, _, err := sent(t, old); rendezvous.CodeOf(err) != rendezvous.CodeInvalid || !blank.IsWaitingForBackup() {
		t.Errorf("the machine takes it: %v", err)
	}
}

func TestOperatorsClockMayBeAhead(t *testing.T) {
	p, _ := newPlane(t, "cp1")
	p.SetReady("lost", true)
	p.SetReady("renewing", true)
	p.WriteJSON(backup.RestoreMarkerPath, backup.RestoreMarker{SHA256: "digest", Began: time.Now().Add(5 * time.Hour).Unix()})
	if ready := p.Health(t.Context()).Ready; ready["lost"] || !ready["renewing"] {
		t.Errorf("Ready are %v", ready)
	}
}
