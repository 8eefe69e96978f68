package backup

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"filippo.io/age"

	"muster/internal/secrets/credential"
)

// Read returns these errors when it rejects a file.
var (
	ErrNotBackup          = errors.New("this is not a backup: it is not encrypted with age")
	ErrWrongKey           = errors.New("this backup is of another cluster: the key of this one does not open it")
	ErrDamaged            = errors.New("this backup is cut short or damaged")
	ErrDatabaseDamaged    = errors.New("etcd's database in this backup is damaged")
	ErrUntrustedSignature = errors.New("no control plane of this cluster has signed this backup")
	ErrNewerFormat        = errors.New("a newer release of Muster made this backup: use a newer gen")
)

// These limits apply to the entries that are read into memory, which are all except the snapshot.
const (
	maxEntrySize = 1 << 20
	maxEntries   = 64
)

// ageMagic is the start of every age-encrypted file.
const ageMagic = "age-encryption.org/v1"

// HasAgeHeader reports whether a file starts with the age header, as every backup does.
func HasAgeHeader(r *bufio.Reader) bool {
	start, _ := r.Peek(len(ageMagic)) // a shorter file fails the comparison
	return string(start) == ageMagic
}

// TrustAnchor defines which backups are accepted: backups signed by a control plane of Cluster.
type TrustAnchor struct {
	Cluster string
	// CA is the rendezvous CA.
	CA *x509.Certificate
}

// Read decrypts a whole backup, and verifies its signature and its etcd database. It streams the etcd snapshot to the
// snapshot writer, whose data must not be used unless Read succeeds. With ErrDatabaseDamaged, Read still returns the
// verified Contents.
func Read(r io.Reader, identity age.Identity, trust TrustAnchor, snapshot io.Writer) (Contents, error) {
	buffered := bufio.NewReader(r)
	if _, err := buffered.Peek(1); err != nil && err != io.EOF {
		return Contents{}, err
	}
	if !HasAgeHeader(buffered) {
		return Contents{}, ErrNotBackup
	}
	var db boltChecker
	entries, sums, err := unpackArchive(buffered, identity, io.MultiWriter(snapshot, &db))
	switch {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return Contents{}, ErrWrongKey
	case errors.As(err, new(*fs.PathError)): // an I/O error, not a damaged backup
		return Contents{}, err
	case err != nil:
		return Contents{}, ErrDamaged // The libraries' errors are dropped, because they may quote the contents.
	}
	signer, ok := trust.verifySignature(sums, entries)
	if !ok {
		return Contents{}, ErrUntrustedSignature
	}
	c, err := parseContents(entries, signer, trust.Cluster)
	if err != nil {
		return c, err
	}
	c.Revision, err = db.check()
	c.ZeroedPages = db.zeroed
	return c, err
}

// PeekDescription reads only the Description at the start of a backup. It does not verify the signature.
func PeekDescription(r io.Reader, identity age.Identity) (Description, error) {
	plain, err := age.Decrypt(io.LimitReader(r, maxEntrySize), identity)
	if err != nil {
		return Description{}, ErrWrongKey
	}
	unpacked, err := gzip.NewReader(plain)
	if err != nil {
		return Description{}, ErrDamaged
	}
	archive := tar.NewReader(unpacked)
	header, err := archive.Next()
	if err != nil || header.Name != descriptionEntry {
		return Description{}, ErrDamaged
	}
	var d Description
	if err := json.NewDecoder(io.LimitReader(archive, maxEntrySize)).Decode(&d); err != nil {
		return Description{}, ErrDamaged
	}
	return d, nil
}

// unpackArchive decrypts a backup and streams its snapshot. It returns the other entries, and the checksum lines that
// the signature must cover.
func unpackArchive(r io.Reader, identity age.Identity, snapshot io.Writer) (entries map[string][]byte, sums []byte, err error) {
	plain, err := age.Decrypt(r, identity)
	if err != nil {
		return nil, nil, err
	}
	unpacked, err := gzip.NewReader(plain)
	if err != nil {
		return nil, nil, err
	}
	entries = map[string][]byte{}
	for archive := tar.NewReader(unpacked); ; {
		header, err := archive.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, nil, err
		}
		name, sum := header.Name, sha256.New()
		if _, twice := entries[name]; twice || len(entries) == maxEntries || (name != snapshotEntry && header.Size > maxEntrySize) {
			return nil, nil, ErrDamaged
		}
		var data []byte
		if name == snapshotEntry {
			_, err = io.Copy(io.MultiWriter(snapshot, sum), &verifyingSnapshotReader{from: archive, size: header.Size, sum: sha256.New()})
		} else {
			data, err = io.ReadAll(io.TeeReader(archive, sum))
		}
		if err != nil {
			return nil, nil, err
		}
		entries[name] = data
		if name != sumsEntry && name != signerEntry && name != signatureEntry {
			sums = appendChecksumLine(sums, sum.Sum(nil), name)
		}
	}
	// Read to the end, because gzip and age verify their trailers only then.
	if n, err := io.Copy(io.Discard, io.LimitReader(unpacked, maxEntrySize)); err != nil || n == maxEntrySize {
		return nil, nil, errors.Join(ErrDamaged, err)
	}
	return entries, sums, nil
}

// verifySignature verifies the signature of the checksums, and returns the name of the control plane that signed them.
func (t TrustAnchor) verifySignature(sums []byte, entries map[string][]byte) (string, bool) {
	block, _ := pem.Decode(entries[signerEntry])
	if block == nil || !bytes.Equal(sums, entries[sumsEntry]) {
		return "", false
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil || certificate.CheckSignatureFrom(t.CA) != nil ||
		certificate.CheckSignature(x509.ECDSAWithSHA256, sums, entries[signatureEntry]) != nil {
		return "", false
	}
	id, err := credential.FromCertificate(certificate, t.Cluster)
	return id.Name, err == nil && id.Role == credential.ControlPlane
}

// parseContents converts archive entries to Contents. It ignores unknown entries, because later releases may add some.
func parseContents(entries map[string][]byte, signer, cluster string) (Contents, error) {
	c := Contents{PKI: map[string]credential.Secret{}, EncryptionFile: credential.NewSecret(entries[encryptionEntry])}
	err := json.Unmarshal(entries[descriptionEntry], &c.Description)
	_, hasSnapshot := entries[snapshotEntry]
	switch {
	case c.Format > FormatVersion:
		return Contents{}, ErrNewerFormat
	case err != nil || !hasSnapshot:
		return Contents{}, ErrDamaged
	case c.Node != signer || c.Cluster != cluster:
		return Contents{}, fmt.Errorf("%w as its own", ErrUntrustedSignature)
	}
	for name, data := range entries {
		if below, ok := strings.CutPrefix(name, pkiDir); ok {
			c.PKI[below] = credential.NewSecret(data)
		}
	}
	return c, nil
}

// ExtractFileKey returns the age file key of a backup, which decrypts only that backup. r needs to provide only the
// file's header.
func ExtractFileKey(r io.Reader, identity age.Identity) (credential.Secret, error) {
	header, err := age.ExtractHeader(r)
	if err != nil {
		return credential.Secret{}, ErrDamaged
	}
	key, err := age.DecryptHeader(header, identity)
	return credential.NewSecret(key), err
}

// IdentityFromFileKey returns an age identity that decrypts the single backup with this file key. See ExtractFileKey.
func IdentityFromFileKey(key credential.Secret) age.Identity {
	return age.NewInjectedFileKeyIdentity(key.Reveal())
}
