package operate

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"os"
	"time"

	"muster/internal/base/durable"
	"muster/internal/base/panics"
	"muster/internal/rendezvous/backup"
	"muster/internal/secrets/credential"
)

// Digest returns the SHA-256 of the backup file.
func (b Backup) Digest() string { return b.sha256 }

// BeginRestore performs the first steps of Restore: it checks the spec against the backup, and calls
// RestoreOptions.Write. It opens no connection, so it works before the virtual machines exist. Restore resumes from
// the returned marker.
func (c *Cluster) BeginRestore(ctx context.Context, with RestoreOptions) (backup.RestoreMarker, error) {
	r, err := c.newRestoreRun(with)
	if err != nil {
		return backup.RestoreMarker{}, err
	}
	_, err = r.Write(ctx, &r.marker, r.checkEncryption)
	return r.marker, err
}

// AdoptBackup copies a backup of another cluster (from), so that only c can restore the copy. The copy has the same
// Kubernetes objects. It has new CAs and a new service account key, so that no credential that c issues is valid in
// the other cluster. It omits the other cluster's addresses, so that a restore never contacts them.
func (c *Cluster) AdoptBackup(from *Cluster, b Backup, path string) error {
	b.Endpoint = ""
	b.Addresses = nil
	return c.writeBackupWithNewCAs(from, b, path)
}

// writeBackupWithNewCAs is like writeBackupCopy, but generates new CAs and a new service account key for the copy.
func (c *Cluster) writeBackupWithNewCAs(from *Cluster, b Backup, path string) error {
	b.NewCAs = true
	var err error
	if b.PKI, err = newPKI(c.options.Now()); err != nil {
		return err
	}
	return c.writeBackupCopy(from, b, path)
}

// writeBackupCopy decrypts a backup with the secrets of the source cluster (from), and writes a copy that is encrypted
// and signed with the secrets of c.
func (c *Cluster) writeBackupCopy(from *Cluster, b Backup, path string) error {
	theirs, err := backup.ParseIdentity(from.BackupKey())
	if err != nil {
		return err
	}
	ours, err := backup.ParseIdentity(c.BackupKey())
	if err != nil {
		return err
	}
	contents := b.Contents
	contents.Node = c.controlPlaneNames()[0]
	pair, err := c.authority.ControlPlane(contents.Node, nil)
	if err != nil {
		return err
	}
	signer, err := pair.TLS()
	if err != nil {
		return err
	}
	// The snapshot is read twice, because the format needs its size first, and it must not be stored on disk
	// unencrypted.
	var size byteCounter
	if _, err := backup.Read(b.newReader(), theirs, from.trust, &size); err != nil {
		return err
	}
	snapshot, into := io.Pipe()
	defer snapshot.Close()
	go func() {
		defer panics.Catch()
		_, err := backup.Read(b.newReader(), theirs, from.trust, into)
		into.CloseWithError(err)
	}()
	return durable.Write(path, func(file *os.File) error {
		return backup.Write(file, ours.Recipient(), signer, contents, snapshot, int64(size))
	})
}

// byteCounter is an io.Writer that counts the bytes written to it.
type byteCounter int64

func (c *byteCounter) Write(data []byte) (int, error) {
	*c += byteCounter(len(data))
	return len(data), nil
}

// newPKI generates the CAs and keys that control planes share, as kubeadm init does
// (cmd/kubeadm/app/phases/certs/certlist.go).
func newPKI(now time.Time) (map[string]credential.Secret, error) {
	files := map[string]credential.Secret{}
	add := func(name, kind string, der []byte) {
		files[name] = credential.NewSecret(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	newKey := func(name string) (*rsa.PrivateKey, error) {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			return nil, err
		}
		add(name+".key", "RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key))
		return key, nil
	}
	for name, commonName := range map[string]string{"ca": "kubernetes", "front-proxy-ca": "front-proxy-ca", "etcd/ca": "etcd-ca"} {
		key, err := newKey(name)
		if err != nil {
			return nil, err
		}
		template := &x509.Certificate{
			Subject:               pkix.Name{CommonName: commonName},
			DNSNames:              []string{commonName},
			NotBefore:             now.AddDate(0, 0, -1), // a guest's clock may be behind
			NotAfter:              now.AddDate(10, 0, 0),
			KeyUsage:              x509.KeyUsageKeyEncipherment | x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
			BasicConstraintsValid: true,
			IsCA:                  true,
		}
		certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			return nil, err
		}
		add(name+".crt", "CERTIFICATE", certificate)
	}
	key, err := newKey("sa")
	if err != nil {
		return nil, err
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, err
	}
	add("sa.pub", "PUBLIC KEY", public)
	return files, nil
}
