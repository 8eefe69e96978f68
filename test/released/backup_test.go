package released_test

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/kubernetes"
	"muster/internal/secrets"
	"muster/test/released"
	"muster/test/support/planetest"
)

// TestBackupsOpen: the timer of a release wrote these backups, of a real etcd with one key. Their keys were made only for this test.
func TestBackupsOpen(t *testing.T) {
	files := glob(t, released.Unpack(t), "*/*/*.tar.gz.age")
	if len(files) == 0 {
		t.Fatal("no released backups")
	}
	for _, file := range files {
		bundle, err := secrets.Load(secretsOf(filepath.Dir(file)))
		must(t, err)
		authority, err := bundle.Authority("k8s")
		must(t, err)
		identity, err := backup.ParseIdentity(authority.BackupKey())
		must(t, err)
		block, _ := pem.Decode(authority.Certificate())
		ca, err := x509.ParseCertificate(block.Bytes)
		must(t, err)

		var snapshot bytes.Buffer
		c, err := backup.Read(strings.NewReader(read(t, file)), identity, backup.TrustAnchor{Cluster: "k8s", CA: ca}, &snapshot)
		must(t, err)
		if c.FileName() != filepath.Base(file) || c.Kubernetes != "v1.35.12" || len(c.PKI) != len(kubernetes.Shared) {
			t.Errorf("%s has %d keys and certificates, and says %+v", file, len(c.PKI), c.Description)
		}
		if c.Encryption.Path == "" || len(c.EncryptionFile.Reveal()) == 0 {
			t.Errorf("%s has lost the keys of encryption at rest", file)
		}
		if !bytes.Contains(snapshot.Bytes(), []byte(planetest.Secret)) {
			t.Errorf("%s has lost etcd's data", file)
		}
	}
}
