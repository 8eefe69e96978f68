package backup

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	cryptorand "crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"muster/internal/secrets"
	"muster/internal/secrets/credential"
	"muster/test/support/etcdtest"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// keys are those of a cluster with the public secrets of tests.
type keys struct {
	*secrets.Authority
	identity *age.X25519Identity
	trust    TrustAnchor
	signer   tls.Certificate
}

func keysOf(t testing.TB, cluster string) (k keys) {
	t.Helper()
	var err error
	k.Authority, err = secrets.Test().Authority(cluster)
	must(t, err)
	k.identity, err = ParseIdentity(k.BackupKey())
	must(t, err)
	block, _ := pem.Decode(k.Certificate())
	k.trust.Cluster = cluster
	k.trust.CA, err = x509.ParseCertificate(block.Bytes)
	must(t, err)
	pair, err := k.ControlPlane("cp1", nil)
	must(t, err)
	k.signer, err = pair.TLS()
	must(t, err)
	return k
}

var sample = Contents{
	Description: Description{Cluster: "k8s", Node: "cp1", Time: time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC), Kubernetes: "v1.35.12",
		Encryption: Encryption{Flag: "/keys/config.yaml", Path: "/etc/keys/config.yaml"}},
	PKI: map[string]credential.Secret{"ca.key": credential.NewSecret([]byte("a test's key")),
		"etcd/ca.key": credential.NewSecret([]byte("another one"))},
	EncryptionFile: credential.NewSecret([]byte("a test's configuration")),
}

// snapshotOf returns a snapshot of etcd with one random value of this size.
func snapshotOf(t testing.TB, size int) []byte {
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
	return withDigest(etcdtest.Database(t, 1, value))
}

func withDigest(data []byte) []byte {
	sum := sha256.Sum256(data)
	return append(data, sum[:]...)
}

func written(t testing.TB, k keys, signer tls.Certificate, snapshot []byte) []byte {
	t.Helper()
	var file bytes.Buffer
	must(t, Write(&file, k.identity.Recipient(), signer, sample, bytes.NewReader(snapshot), int64(len(snapshot))))
	return file.Bytes()
}

func TestWhatIsWrittenIsRead(t *testing.T) {
	k, snapshot := keysOf(t, "k8s"), snapshotOf(t, 200_000)
	file := written(t, k, k.signer, snapshot)
	own, err := ExtractFileKey(bytes.NewReader(file), k.identity)
	must(t, err)
	for _, identity := range []age.Identity{k.identity, IdentityFromFileKey(own)} {
		var got bytes.Buffer
		c, err := Read(bytes.NewReader(file), identity, k.trust, &got)
		must(t, err)
		if !bytes.Equal(got.Bytes(), snapshot) || c.FileName() != "k8s_20270102T030405Z_cp1.tar.gz.age" ||
			c.Encryption != sample.Encryption ||
			len(c.PKI) != 2 || c.Revision != 1 || string(c.PKI["etcd/ca.key"].Reveal()) != "another one" ||
			string(c.EncryptionFile.Reveal()) != "a test's configuration" {
			t.Errorf("another backup is read: %+v", c)
		}
	}
	if _, err := Read(bytes.NewReader(written(t, k, k.signer, snapshot)), IdentityFromFileKey(own), k.trust, io.Discard); err == nil {
		t.Error("the key of one backup opens another")
	}
}

// With another key no backup that exists could be opened.
func TestKeyStays(t *testing.T) {
	if got := keysOf(t, "k8s").identity.Recipient().String(); got != "age1tlgnzg06spzq745nge9qgz4kdjwxlw9sx3c2z9kan5wu70g43f5sd43sjr" {
		t.Errorf("the public key of the tests' cluster is %s", got)
	}
}

func TestEveryCutAndEveryChangeIsRefused(t *testing.T) {
	k := keysOf(t, "k8s")
	file := written(t, k, k.signer, snapshotOf(t, 100))
	for i := range file {
		changed := slices.Clone(file)
		changed[i] ^= 1
		for what, wrong := range map[string][]byte{"cut": file[:i], "changed": changed} {
			if _, err := Read(bytes.NewReader(wrong), k.identity, k.trust, io.Discard); err == nil {
				t.Fatalf("a backup that is %s at byte %d is accepted", what, i)
			}
		}
	}
}

// repacked returns what somebody with the public key can make of a backup's entries. change returns nil to leave one out.
func repacked(t *testing.T, k keys, file []byte, change func(name string, data []byte) []byte, more ...string) []byte {
	t.Helper()
	plain, err := age.Decrypt(bytes.NewReader(file), k.identity)
	must(t, err)
	unpacked, err := gzip.NewReader(plain)
	must(t, err)
	var entries bytes.Buffer
	from, to := tar.NewReader(unpacked), &archiveWriter{tar: tar.NewWriter(&entries)}
	for header, err := from.Next(); err != io.EOF; header, err = from.Next() {
		must(t, err)
		data, err := io.ReadAll(from)
		must(t, err)
		if data = change(header.Name, data); data != nil {
			to.addBytes(header.Name, data)
		}
	}
	for _, name := range more {
		to.addBytes(name, []byte("more"))
	}
	must(t, errors.Join(to.err, to.tar.Close()))
	return encrypted(t, k, entries.Bytes())
}

func encrypted(t testing.TB, k keys, entries []byte) []byte {
	var file bytes.Buffer
	w, err := age.Encrypt(&file, k.identity.Recipient())
	must(t, err)
	packed := gzip.NewWriter(w)
	_, err = packed.Write(entries)
	must(t, errors.Join(err, packed.Close(), w.Close()))
	return file.Bytes()
}

func TestRefusals(t *testing.T) {
	k := keysOf(t, "k8s")
	other := keysOf(t, "other")
	snapshot := snapshotOf(t, 100)
	good := written(t, k, k.signer, snapshot)
	signerOf := func(pair credential.KeyPair, err error) tls.Certificate {
		must(t, err)
		signer, err := pair.TLS()
		must(t, err)
		return signer
	}
	with := func(entry string, data []byte, more ...string) []byte {
		return repacked(t, k, good, func(name string, was []byte) []byte {
			if name == entry {
				return data
			}
			return was
		}, more...)
	}
	bundle, err := secrets.New(cryptorand.Reader, time.Now())
	must(t, err)
	namesake, err := bundle.Authority("k8s")
	must(t, err)
	for what, c := range map[string]struct {
		file []byte
		want error
	}{
		"only packed anew":          {with("", nil), nil},
		"empty":                     {nil, ErrNotBackup},
		"a bare snapshot":           {snapshot, ErrNotBackup},
		"copied as text":            {bytes.ReplaceAll(good, []byte("\n"), []byte("\r\n")), ErrDamaged},
		"more at its end":           {append(slices.Clone(good), '\n'), ErrDamaged},
		"of another cluster":        {written(t, other, other.signer, snapshot), ErrWrongKey},
		"signed in another cluster": {written(t, k, other.signer, snapshot), ErrUntrustedSignature},
		"signed by the operator":    {written(t, k, signerOf(k.Operator()), snapshot), ErrUntrustedSignature},
		"signed with other secrets": {written(t, k, signerOf(namesake.ControlPlane("cp1", nil)), snapshot), ErrUntrustedSignature},
		"in another's name":         {written(t, k, signerOf(k.ControlPlane("cp2", nil)), snapshot), ErrUntrustedSignature},
		"with a stolen certificate": {written(t, k, tls.Certificate{Certificate: k.signer.Certificate, PrivateKey: other.signer.PrivateKey},
			snapshot), ErrUntrustedSignature},
		"another key in it":   {with("pki/ca.key", []byte("mine")), ErrUntrustedSignature},
		"another snapshot":    {with(snapshotEntry, snapshotOf(t, 50)), ErrUntrustedSignature},
		"an entry is missing": {with(encryptionEntry, nil), ErrUntrustedSignature},
		"without signature":   {with(signatureEntry, nil), ErrUntrustedSignature},
		"one more entry":      {with("", nil, "pki/sa.key"), ErrUntrustedSignature},
		"an entry twice":      {with("", nil, "pki/ca.key"), ErrDamaged},
		"a huge entry":        {with("pki/ca.key", make([]byte, maxEntrySize+1)), ErrDamaged},
	} {
		if _, err := Read(bytes.NewReader(c.file), k.identity, k.trust, io.Discard); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", what, err, c.want)
		}
	}
	newer := map[string][]byte{descriptionEntry: []byte(`{"format": 2, "time": 7}`)}
	if _, err := parseContents(newer, "cp1", "k8s"); !errors.Is(err, ErrNewerFormat) {
		t.Errorf("a later format: %v", err)
	}
}

// The operator's certificate is from the CA too, so the backup is in its name.
func TestOnlyControlPlanesSign(t *testing.T) {
	k, snapshot := keysOf(t, "k8s"), snapshotOf(t, 100)
	pair, err := k.Operator()
	must(t, err)
	signer, err := pair.TLS()
	must(t, err)
	id, err := credential.FromCertificate(signer.Leaf, "k8s")
	must(t, err)
	c := sample
	c.Node = id.Name
	var file bytes.Buffer
	must(t, Write(&file, k.identity.Recipient(), signer, c, bytes.NewReader(snapshot), int64(len(snapshot))))
	if _, err := Read(&file, k.identity, k.trust, io.Discard); !errors.Is(err, ErrUntrustedSignature) {
		t.Errorf("a backup that the operator has signed as its own: %v", err)
	}
}

func TestBrokenSnapshotGivesNoBackup(t *testing.T) {
	k, good := keysOf(t, "k8s"), snapshotOf(t, 100_000)
	changed := slices.Clone(good)
	changed[7]++
	for what, snapshot := range map[string][]byte{"cut": good[:len(good)-32], "changed": changed, "longer": append(good, 0), "empty": nil} {
		var file bytes.Buffer
		err := Write(&file, k.identity.Recipient(), k.signer, sample, bytes.NewReader(snapshot), int64(len(good)))
		if _, read := Read(&file, k.identity, k.trust, io.Discard); !errors.Is(err, errSnapshotDamaged) || read == nil {
			t.Errorf("%s: Write: %v, Read: %v", what, err, read)
		}
	}
}

// Whatever somebody with the public key packs, it is refused.
func FuzzRead(f *testing.F) {
	k := keysOf(f, "k8s")
	var entries bytes.Buffer
	a := &archiveWriter{tar: tar.NewWriter(&entries)}
	a.addBytes(descriptionEntry, []byte(`{"cluster": "k8s"}`))
	a.addBytes(snapshotEntry, snapshotOf(f, 10))
	a.addBytes(sumsEntry, a.sums)
	a.addBytes(signerEntry, k.Certificate())
	must(f, a.tar.Close())
	f.Add(entries.Bytes())
	f.Fuzz(func(t *testing.T, entries []byte) {
		_, err := Read(bytes.NewReader(encrypted(t, k, entries)), k.identity, k.trust, io.Discard)
		if err == nil || !strings.Contains(err.Error(), "backup") {
			t.Errorf("Read: %v", err)
		}
	})
}
