package operator_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"muster/internal/backup"
	"muster/internal/rendezvous"
	"muster/internal/secrets"
	"muster/internal/secrets/credential"
	"muster/test/planetest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newPlane(t *testing.T, name string) (*planetest.Plane, *age.X25519Identity) {
	t.Helper()
	authority, err := secrets.Test().Authority("k8s")
	must(t, err)
	identity, err := backup.Identity(authority.BackupKey())
	must(t, err)
	return planetest.New(t, authority, name), identity
}

// timer plays the timer of a machine, with a clock of its own.
type timer struct {
	*planetest.Plane
	t        *testing.T
	now      time.Time
	commands []string
	failure  error
}

func newTimer(t *testing.T) *timer {
	p, identity := newPlane(t, "cp1")
	p.WriteJSON(backup.SettingsPath, backup.Settings{Recipient: identity.Recipient().String(), EveryHours: 12, Keep: 5,
		Command: "cp {} far"})
	timer := &timer{Plane: p, t: t, now: time.Date(2027, 1, 1, 0, 0, 30, 0, time.UTC)}
	p.Now = func() time.Time { return timer.now }
	return timer
}

// fire runs the timer every hour, and returns the last error. systemd is not exact to the second.
func (t *timer) fire(hours int) (err error) {
	for range hours {
		err = t.KeepBackup(t.t.Context(), true, func(_ context.Context, command string) error {
			t.commands = append(t.commands, command)
			return t.failure
		})
		t.now = t.now.Add(time.Hour - 100*time.Millisecond)
	}
	return err
}

func (t *timer) kept() (times string) {
	kept, err := backup.Folder(t.Config.Backups()).List()
	must(t.t, err)
	for _, k := range kept {
		times += k.Time.Format("2/15 ")
	}
	return times
}

func TestEveryTwelveHoursAndFiveStay(t *testing.T) {
	timer := newTimer(t)
	timer.Encrypts(planetest.Secret)
	must(t, timer.fire(4*24))
	if got := timer.kept(); got != "2/12 3/00 3/12 4/00 4/12 " || len(timer.commands) != 8 ||
		timer.commands[0] != "cp "+timer.Path("state/backups/k8s_20270101T000030Z_cp1.tar.gz.age")+" far" {
		t.Errorf("kept are %s, and the commands were %q", got, timer.commands)
	}
	if h := timer.Health(t.Context()); !h.Backups.Copied || h.Backups.Last.Day() != 4 || !h.Etcd.Leader || len(h.Problems) > 0 {
		t.Errorf("the health is %+v", h)
	}
	must(t, filepath.WalkDir(timer.Path("state"), func(path string, d fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(planetest.Secret)) || bytes.Contains(data, []byte("PRIVATE KEY")) {
			t.Errorf("%s has a secret that everybody can read", path)
		}
		return err
	}))
}

func TestFailuresLoseNoBackup(t *testing.T) {
	for want, fail := range map[string]func(*timer){
		"cut short or damaged":  func(t *timer) { t.Breaks.Store(true) },
		"etcd has no leader":    func(t *timer) { t.Leaderless.Store(true) },
		"etcd does not answer":  func(t *timer) { t.Stop() },
		"a backup is worthless": func(t *timer) { t.Encrypts(""); must(t.t, os.Remove(t.Path("encryption.yaml"))) },
	} {
		timer := newTimer(t)
		must(t, timer.fire(1))
		fail(timer)
		err := timer.fire(70)
		if noted := timer.Health(t.Context()).Backups.Failure; err == nil || !strings.Contains(noted, want) || timer.kept() != "1/00 " {
			t.Errorf("%s: %v, noted is %q, kept are %s", want, err, noted, timer.kept())
		}
	}
}

func TestFailedCopyIsRepeated(t *testing.T) {
	timer := newTimer(t)
	timer.failure = errors.New("no route")
	err := timer.fire(3)
	if h := timer.Health(t.Context()).Backups; err == nil || h.Copied || h.Failure != "backup.command failed: no route" {
		t.Errorf("%v, and the health is %+v", err, h)
	}
	timer.failure = nil
	must(t, timer.fire(3))
	if h := timer.Health(t.Context()).Backups; !h.Copied || h.Failure != "" || len(timer.commands) != 4 || timer.kept() != "1/00 " {
		t.Errorf("the health is %+v after %q, kept are %s", h, timer.commands, timer.kept())
	}
}

func TestClockThatWasAhead(t *testing.T) {
	timer := newTimer(t)
	timer.now = timer.now.AddDate(0, 0, 20)
	must(t, timer.fire(1))
	timer.now = timer.now.AddDate(0, 0, -20)
	must(t, timer.fire(14))
	if got := timer.kept(); got != "1/01 1/13 21/00 " {
		t.Errorf("kept are %s", got)
	}
}

func fetch(t *testing.T, p *planetest.Plane, identity *age.X25519Identity) (file []byte, key credential.Secret, mark backup.Mark) {
	t.Helper()
	var b bytes.Buffer
	must(t, p.Backup(t.Context(), rendezvous.BackupRequest{Recipient: identity.Recipient().String()}, &b))
	key, err := backup.FileKey(bytes.NewReader(b.Bytes()), identity)
	must(t, err)
	return b.Bytes(), key, backup.Mark{SHA256: fmt.Sprintf("%x", sha256.Sum256(b.Bytes())), Size: int64(b.Len()), Began: time.Now().Unix()}
}

func TestOnlyTheBackupOfTheMarkIsTaken(t *testing.T) {
	old, identity := newPlane(t, "cp1")
	old.Encrypts("the backup's")
	file, key, mark := fetch(t, old, identity)
	other, otherKey, _ := fetch(t, old, identity)
	blank, _ := newPlane(t, "cp2")
	refuses := func(what string, code rendezvous.Code, key credential.Secret, file []byte) {
		t.Helper()
		err := blank.Restore(key, bytes.NewReader(file))
		if left, _ := os.ReadDir(blank.Path("state/rendezvous.restore")); rendezvous.CodeOf(err) != code || len(left) > 0 {
			t.Errorf("%s: %v, and it leaves %v", what, err, left)
		}
	}
	blank.Joined.Store(false)
	refuses("without a mark", rendezvous.CodeForbidden, key, file)
	blank.WriteJSON(backup.MarkPath, mark)
	refuses("another backup", rendezvous.CodeInvalid, otherKey, other)
	refuses("another key", rendezvous.CodeInvalid, otherKey, file)
	refuses("a part", rendezvous.CodeInvalid, key, file[:len(file)-1])
	blank.Joined.Store(true)
	refuses("in a cluster", rendezvous.CodeForbidden, key, file)
	blank.Joined.Store(false)
	if !blank.Health(t.Context()).Restore.Waits {
		t.Fatal("it waits no longer")
	}
	must(t, blank.Restore(key, bytes.NewReader(file)))
	must(t, blank.Restore(otherKey, bytes.NewReader(other))) // changes nothing
	if blank.Waits() {
		t.Error("it still waits")
	}
	old.Write("encryption.yaml", []byte("the document's"))
	if err := blank.BeforeJoin(); err == nil || !strings.Contains(err.Error(), "not that of the backup") {
		t.Errorf("before it joins another cluster: %v", err)
	}
	blank.Write("pki/sa.pub", old.Certificates.Client.Key)
	must(t, blank.BeforeJoin())
	if text, _ := os.ReadFile(old.Path("encryption.yaml")); string(text) != "the backup's" {
		t.Errorf("the file of encryption at rest is %s", text)
	}
}

func TestLostNodeIsNotReadyAfterRestore(t *testing.T) {
	p, _ := newPlane(t, "cp1")
	p.SetReady("lost", true)
	p.SetReady("alive", true)
	p.WriteJSON(backup.MarkPath, backup.Mark{SHA256: "digest", Began: time.Now().Unix()})
	if ready := p.Health(t.Context()).Ready; ready["lost"] || !ready["alive"] {
		t.Errorf("Ready are %v", ready)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestOneBackupAtATime(t *testing.T) {
	p, identity := newPlane(t, "cp1")
	asked := rendezvous.BackupRequest{Recipient: identity.Recipient().String()}
	var second error
	must(t, p.Backup(t.Context(), asked, writerFunc(func(data []byte) (int, error) {
		second = p.Backup(t.Context(), asked, io.Discard)
		return len(data), nil
	})))
	if rendezvous.CodeOf(second) != rendezvous.CodeUnavailable {
		t.Errorf("the second one: %v", second)
	}
}

// A certificate with another name or group would have rights that nobody can end.
func TestOnlyTheOwnSubjectIsSigned(t *testing.T) {
	p, _ := newPlane(t, "cp1")
	granted, err := p.Access(t.Context(), rendezvous.AccessRequest{User: "alice"})
	must(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	for what, change := range map[string]func(*x509.CertificateRequest){
		"":               func(*x509.CertificateRequest) {},
		"another user":   func(r *x509.CertificateRequest) { r.Subject.CommonName = "system:kube-controller-manager" },
		"another group":  func(r *x509.CertificateRequest) { r.Subject.Organization = []string{"system:masters"} },
		"a second group": func(r *x509.CertificateRequest) { r.Subject.Organization = []string{granted.Group, "system:masters"} },
		"a host":         func(r *x509.CertificateRequest) { r.DNSNames = []string{"kubernetes"} },
		"a second name": func(r *x509.CertificateRequest) {
			name := []int{2, 5, 4, 3}
			r.Subject.ExtraNames = []pkix.AttributeTypeAndValue{{Type: name, Value: "root"}, {Type: name, Value: "muster:alice"}}
		},
	} {
		request := x509.CertificateRequest{Subject: pkix.Name{CommonName: "muster:alice", Organization: []string{granted.Group}}}
		change(&request)
		der, err := x509.CreateCertificateRequest(rand.Reader, &request, key)
		must(t, err)
		got, err := p.Access(t.Context(), rendezvous.AccessRequest{User: "alice",
			Request: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))})
		if signed := err == nil && got.Certificate != ""; signed != (what == "") {
			t.Errorf("%q: signed: %v, %v", what, signed, err)
		}
	}
	for _, user := range []string{"", "system:admin", "../nodes", "Alice", strings.Repeat("a", 46)} {
		if _, err := p.Access(t.Context(), rendezvous.AccessRequest{User: user}); rendezvous.CodeOf(err) != rendezvous.CodeInvalid {
			t.Errorf("the user %q: %v", user, err)
		}
	}
}
