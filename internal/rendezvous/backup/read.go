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

// Why Read refuses a file.
var (
	ErrNotBackup          = errors.New("this is not a backup: it is not encrypted with age")
	ErrWrongKey           = errors.New("this backup is of another cluster: the key of this one does not open it")
	ErrDamaged            = errors.New("this backup is cut short or damaged")
	ErrDatabaseDamaged    = errors.New("etcd's database in this backup is damaged")
	ErrUntrustedSignature = errors.New("no control plane of this cluster has signed this backup")
	ErrNewerFormat        = errors.New("a newer release of Muster made this backup: use a newer gen")
)

// Limits for what is read into memory, which is all but the snapshot.
const (
	maxEntrySize = 1 << 20
	maxEntries   = 64
)

// ageMagic begins every file of age.
const ageMagic = "age-encryption.org/v1"

// HasAgeHeader reports whether a file begins as a backup does.
func HasAgeHeader(r *bufio.Reader) bool {
	start, _ := r.Peek(len(ageMagic)) // a shorter file is none
	return string(start) == ageMagic
}

// TrustAnchor says whose backups are accepted: those that a control plane of Cluster has signed.
type TrustAnchor struct {
	Cluster string
	// CA is the rendezvous CA.
	CA *x509.Certificate
}

// Read reads a whole backup, checks it, and walks its database. It writes etcd's snapshot to snapshot meanwhile. That
// must not be used unless Read succeeds. With ErrDatabaseDamaged the Contents are returned too, and are signed.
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
	case errors.As(err, new(*fs.PathError)): // a disk failed, and not the backup
		return Contents{}, err
	case err != nil:
		return Contents{}, ErrDamaged // the libraries' errors may quote the contents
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

// PeekDescription reads only what a backup says of itself at its beginning. Nothing of that is checked.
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

// unpackArchive returns the entries but the snapshot, and the digests of all entries that are to be signed.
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
	// gzip and age check their ends only when these are read.
	if n, err := io.Copy(io.Discard, io.LimitReader(unpacked, maxEntrySize)); err != nil || n == maxEntrySize {
		return nil, nil, errors.Join(ErrDamaged, err)
	}
	return entries, sums, nil
}

// verifySignature returns the name of the control plane that has signed the digests.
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

// parseContents ignores entries that it does not know, because later releases may add some.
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

// ExtractFileKey returns the key of one backup, which opens no other. r is the beginning of its file.
func ExtractFileKey(r io.Reader, identity age.Identity) (credential.Secret, error) {
	header, err := age.ExtractHeader(r)
	if err != nil {
		return credential.Secret{}, ErrDamaged
	}
	key, err := age.DecryptHeader(header, identity)
	return credential.NewSecret(key), err
}

// IdentityFromFileKey returns the identity that opens the backup with this ExtractFileKey.
func IdentityFromFileKey(key credential.Secret) age.Identity {
	return age.NewInjectedFileKeyIdentity(key.Reveal())
}
