package backup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"filippo.io/age"
)

// Write writes a backup that is encrypted for recipient and signed with signer, this control plane's credential. If
// Write fails, the output cannot be decrypted. The exception is ErrDatabaseDamaged: the backup is still completed, so
// that Read reports the same error.
func Write(w io.Writer, recipient age.Recipient, signer tls.Certificate, c Contents, snapshot io.Reader, size int64) error {
	key, ok := signer.PrivateKey.(crypto.Signer)
	if !ok {
		return errors.New("the key of this control plane cannot sign")
	}
	c.Format = FormatVersion
	description, err := json.MarshalIndent(c.Description, "", "  ")
	if err != nil {
		return err
	}
	encrypted, err := age.Encrypt(w, recipient)
	if err != nil {
		return err
	}
	packed, _ := gzip.NewWriterLevel(encrypted, gzip.BestSpeed) // fails only for an invalid level
	a := &archiveWriter{tar: tar.NewWriter(packed), time: c.Time.Truncate(time.Second)}
	a.addBytes(descriptionEntry, append(description, '\n'))
	for _, name := range slices.Sorted(maps.Keys(c.PKI)) {
		a.addBytes(pkiDir+name, c.PKI[name].Reveal())
	}
	if c.Encryption.Path != "" {
		a.addBytes(encryptionEntry, c.EncryptionFile.Reveal())
	}
	var db boltChecker
	a.add(snapshotEntry, &verifyingSnapshotReader{from: io.TeeReader(snapshot, &db), size: size, sum: sha256.New()}, size)
	if a.err != nil {
		return a.err
	}
	digest := sha256.Sum256(a.sums)
	signature, err := key.Sign(rand.Reader, digest[:], crypto.SHA256)
	if err != nil {
		return err
	}
	a.addBytes(sumsEntry, a.sums)
	a.addBytes(signerEntry, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signer.Certificate[0]}))
	a.addBytes(signatureEntry, signature)
	if a.err != nil {
		return a.err
	}
	for _, layer := range []io.Closer{a.tar, packed, encrypted} {
		if err := layer.Close(); err != nil {
			return err
		}
	}
	_, err = db.check()
	return err
}

// archiveWriter writes tar entries, and collects their digests in sha256sum's format. After the first error, all calls
// do nothing.
type archiveWriter struct {
	tar  *tar.Writer
	time time.Time
	sums []byte
	err  error
}

func (a *archiveWriter) addBytes(name string, data []byte) {
	a.add(name, bytes.NewReader(data), int64(len(data)))
}

func (a *archiveWriter) add(name string, from io.Reader, size int64) {
	if a.err != nil {
		return
	}
	a.err = a.tar.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: size, ModTime: a.time})
	if a.err != nil {
		return
	}
	sum := sha256.New()
	_, a.err = io.Copy(io.MultiWriter(a.tar, sum), from)
	a.sums = appendChecksumLine(a.sums, sum.Sum(nil), name)
}

func appendChecksumLine(sums, digest []byte, name string) []byte {
	return fmt.Appendf(sums, "%x  %s\n", digest, name)
}
