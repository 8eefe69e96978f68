package operator_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets"
	"muster/internal/secrets/credential"
	"muster/test/support/planetest"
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
	identity, err := backup.ParseIdentity(authority.BackupKey())
	must(t, err)
	return planetest.New(t, authority, name), identity
}

func fetch(t *testing.T, p *planetest.Plane, identity *age.X25519Identity) (file []byte, key credential.Secret, mark backup.RestoreMarker) {
	t.Helper()
	var b bytes.Buffer
	must(t, p.Backup(t.Context(), rendezvous.BackupRequest{Recipient: identity.Recipient().String()}, &b))
	key, mark = keyAndMark(t, b.Bytes(), identity)
	return b.Bytes(), key, mark
}

func keyAndMark(t *testing.T, file []byte, identity *age.X25519Identity) (credential.Secret, backup.RestoreMarker) {
	t.Helper()
	key, err := backup.ExtractFileKey(bytes.NewReader(file), identity)
	must(t, err)
	return key, backup.RestoreMarker{SHA256: fmt.Sprintf("%x", sha256.Sum256(file)), Size: int64(len(file)), Began: time.Now().Unix()}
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
	mark.Encryption.Path = blank.Path("encryption.yaml")
	blank.WriteJSON(backup.RestoreMarkerPath, mark)
	refuses("another backup", rendezvous.CodeInvalid, otherKey, other)
	refuses("another key", rendezvous.CodeInvalid, otherKey, file)
	refuses("a part", rendezvous.CodeInvalid, key, file[:len(file)-1])
	blank.Joined.Store(true)
	refuses("in a cluster", rendezvous.CodeForbidden, key, file)
	blank.Joined.Store(false)
	if !blank.Health(t.Context()).Restore.WaitsForBackup {
		t.Fatal("it waits no longer")
	}
	must(t, blank.Restore(key, bytes.NewReader(file)))
	must(t, blank.Restore(otherKey, bytes.NewReader(other))) // changes nothing
	if blank.IsWaitingForBackup() {
		t.Error("it still waits")
	}
	blank.Write("encryption.yaml", []byte("the document's"))
	if err := blank.VerifyBeforeJoin(); err == nil || !strings.Contains(err.Error(), "not that of the backup") {
		t.Errorf("before it joins another cluster: %v", err)
	}
	blank.Write("pki/sa.pub", old.Certificates.Client.Key)
	must(t, blank.VerifyBeforeJoin())
	if text, _ := os.ReadFile(blank.Path("encryption.yaml")); string(text) != "the backup's" {
		t.Errorf("the file of encryption at rest is %s", text)
	}
}

func TestLostNodeIsNotReadyAfterRestore(t *testing.T) {
	p, _ := newPlane(t, "cp1")
	p.SetReady("lost", true)
	p.SetReady("alive", true)
	p.WriteJSON(backup.RestoreMarkerPath, backup.RestoreMarker{SHA256: "digest", Began: time.Now().Unix()})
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
