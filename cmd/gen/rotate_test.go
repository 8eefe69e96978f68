//go:build linux

package main

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/operate"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
	"muster/test/support/planetest"
)

func (d *desk) load(file string) *secrets.Bundle {
	bundle, err := secrets.Load(d.path(file))
	d.must(err)
	return bundle
}

// switchSecrets gives the operator's computer new secrets, and keeps the others as the file old.
func (d *desk) switchSecrets() {
	d.offline(0, "apply -secrets new -old-secrets cluster.secrets", "secrets", "-next", "new")
	d.must(os.Rename(d.path("cluster.secrets"), d.path("old")))
	d.must(os.Rename(d.path("new"), d.path("cluster.secrets")))
	d.must(os.RemoveAll(d.path("out")))
	var err error
	d.authority, err = d.load("cluster.secrets").Authority("k8s")
	d.must(err)
}

func TestRotationArguments(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	first := d.load("cluster.secrets").Fingerprint()
	d.addToSpec("  secretsFingerprint: \"" + first + "\"\n")
	d.offline(3, "never replaces a file", "secrets", "-next", "cluster.secrets")
	d.offline(0, "-old-secrets lost -kubeconfig", "secrets", "-next", "new", "-secrets", "missing")
	d.gen(3, "secretsFingerprint: "+d.load("new").Fingerprint(), "apply", "-yes", "-secrets", "new", "-old-secrets", "cluster.secrets")
	d.gen(2, "have the same secrets", "apply", "-yes", "-old-secrets", "cluster.secrets")
	d.gen(2, "add -kubeconfig", "apply", "-yes", "-old-secrets", "lost")
	d.gen(2, "needs a file", "apply", "-yes", "-old-secrets", "")
	d.gen(2, "separate run", "apply", "-yes", "-old-secrets", "new", "-patch")
	d.gen(2, "remove the names", "apply", "-yes", "-old-secrets", "new", "cp1")

	d.setSpec("v1.21.14", "")
	d.offline(0, "created third", "secrets", "-next", "third", "-secrets", "new")
	if origin := d.load("third").OriginFingerprint(); origin != first {
		t.Errorf("gen serve would look for the disks of %s, want %s", origin, first)
	}
}

func TestRotationIsVerified(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.switchSecrets()
	s := newServices(d.options(io.Discard))
	s.files.setSpecFiles([]string{"cluster.yaml"})
	s.files.via = []string{d.address}
	next, err := s.cluster.connect()
	d.must(err)
	defer next.Close()
	old, err := s.cluster.connectWithOldSecrets(next, "old")
	d.must(err)
	r := operate.Rotation{New: next, Old: old}
	if !slices.Equal(r.Reachable(t.Context()), []string{"cp1"}) || r.CheckRotated(t.Context(), "cp1") == nil {
		t.Error("a control plane with the old secrets has to be reachable, and not rotated")
	}
	d.replace(planetest.New(t, d.authority, "cp1"))
	d.must(r.CheckRotated(t.Context(), "cp1"))
	d.must(r.CheckStore(t.Context(), []string{"cp1"}))
	if (operate.Rotation{New: next, Old: next}).CheckRotated(t.Context(), "cp1") == nil {
		t.Error("a credential that is accepted counts as rejected")
	}
	for _, command := range []string{"kubeconfig", "status", "backup file", "revoke cp1", "reopen cp1"} {
		d.gen(3, "other secrets than old.*retired, so get the current", append(strings.Fields(command), "-secrets", "old")...)
	}
	if !hmac.Equal(hmac.New(sha256.New, old.DigestSalt()).Sum(nil), hmac.New(sha256.New, old.BackupKey().Reveal()).Sum(nil)) {
		t.Error("the salt does not give the digests of earlier releases")
	}
}

func TestRestoreWithOldSecrets(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.gen(0, "", "backup", "file")
	d.switchSecrets()
	d.gen(3, "add -old-secrets", "restore", "file")
	d.gen(0, "file is good", "backup", "-check", "file", "-old-secrets", "old")
	restore := []string{"restore", "file", "-old-secrets", "old", "-timeout", "20ms"}
	d.gen(3, "the API of the cluster answers", restore...)
	if left, _ := filepath.Glob(d.path("out*")); left != nil {
		t.Errorf("a refused restore has left %v", left)
	}
	oldKey := d.read(d.plane.Path("pki/ca.key"))
	blank := planetest.New(t, d.authority, "cp1")
	blank.Joined.Store(false)
	d.lose()
	d.gen(3, "Boot these", restore...)
	blank.WriteJSON(backup.RestoreMarkerPath, d.mark())
	d.boot(blank)
	d.gen(3, "cp1 has the backup", restore...)
	d.must(blank.RestoreBeforeInit(d.mark(), blank.Path("etcd")))
	if d.read(blank.Path("pki/ca.key")) != oldKey {
		t.Error("the restore has replaced the CA")
	}
	if testing.Short() {
		return
	}
	d.join() // its API server is not at the spec's port
	d.gen(3, "(?s)is restored.*join tokens may still work", "restore", "file", "-old-secrets", "old")
}

func TestRestoreDoesNotReturnToRetiredSecrets(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.gen(0, "", "backup", "file")
	earlier, err := secrets.New(rand.Reader, d.load("cluster.secrets").Created().Add(-time.Hour))
	d.must(err)
	d.must(earlier.Create(d.path("retired")))
	d.gen(2, "return to a retired file", "restore", "file", "-secrets", "retired", "-old-secrets", "cluster.secrets")
}

func TestRestoreWithNewCAs(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.gen(0, "", "backup", "file")
	restore := []string{"restore", "file", "-new-cas", "-timeout", "20ms"}
	d.gen(3, "answers", restore...)
	d.switchSecrets()
	restore = append(restore, "-old-secrets", "old")
	d.gen(3, "the API of the cluster answers", restore...) // with a certificate of the old CA
	old := map[string]string{}
	for _, name := range []string{"ca.key", "front-proxy-ca.key", "etcd/ca.key", "sa.key"} {
		old[name] = d.read(d.plane.Path("pki/" + name))
	}
	blank := planetest.New(t, d.authority, "cp1")
	blank.Joined.Store(false)
	d.lose()
	d.gen(3, "Boot these", "restore", "file", "-old-secrets", "old", "-timeout", "20ms") // leaves a copy with the old CAs
	d.gen(3, "Boot these", restore...)
	blank.WriteJSON(backup.RestoreMarkerPath, d.mark())
	d.boot(blank)
	d.gen(3, "cp1 has the backup", restore...)
	d.must(blank.RestoreBeforeInit(d.mark(), blank.Path("etcd")))
	for name, key := range old {
		if d.read(blank.Path("pki/"+name)) == key {
			t.Errorf("the restore has kept %s", name)
		}
	}
	d.join()
	d.plane.SetReady("w9", false)
	said := d.gen(0, "no old worker can reconnect", "restore", "file", "-new-cas", "-old-secrets", "old")
	if strings.Contains(said, "check w9") {
		t.Errorf("gen advises repairing a worker that has to be reinstalled:\n%s", said)
	}
}
