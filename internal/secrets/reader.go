package secrets

import (
	"crypto/x509"
	"encoding/json"
	"errors"

	"muster/internal/secrets/credential"
)

// ReaderCredential is a read-only credential, which is enough for gen status. It contains no seed, so no other
// credential can be derived from it.
type ReaderCredential struct {
	// Cluster and Fingerprint identify the cluster and the bundle that issued the credential.
	Cluster, Fingerprint string
	// CA is the rendezvous CA's certificate, in PEM.
	CA   []byte
	Pair credential.KeyPair
}

// ReadOnlyError is returned by Load and Read if the file holds a ReaderCredential instead of a bundle. The error
// carries the credential, because the file may be a pipe, which can be read only once.
type ReadOnlyError struct{ Reader *ReaderCredential }

func (ReadOnlyError) Error() string {
	return "this is a read-only credential, which only gen status accepts: pass the cluster's secrets file with -secrets"
}

const readerKind = "ReaderCredential"

type readerCredentialFile struct {
	APIVersion  string   `json:"apiVersion"`
	Kind        string   `json:"kind"`
	Note        string   `json:"note"`
	Cluster     string   `json:"cluster"`
	Fingerprint string   `json:"fingerprint"`
	CA          string   `json:"ca"`
	Certificate string   `json:"certificate"`
	Key         seedText `json:"key"`
}

// ReaderCredential derives the cluster's read-only credential.
func (a *Authority) ReaderCredential() (*ReaderCredential, error) {
	template := &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	pair, err := a.issue(template, credential.Reader, string(credential.Reader))
	if err != nil {
		return nil, err
	}
	return &ReaderCredential{Cluster: a.cluster, Fingerprint: a.bundle.Fingerprint(), CA: a.Certificate(), Pair: pair}, nil
}

// Create writes the credential to a new file, in the same way as Bundle.Create.
func (r *ReaderCredential) Create(path string) error {
	text, err := json.MarshalIndent(readerCredentialFile{
		APIVersion:  fileAPIVersion,
		Kind:        readerKind,
		Note:        "A read-only credential for gen status. It is valid until the cluster's secrets are rotated.",
		Cluster:     r.Cluster,
		Fingerprint: r.Fingerprint,
		CA:          string(r.CA),
		Certificate: string(r.Pair.Certificate),
		Key:         seedText{r.Pair.Key},
	}, "", "  ")
	if err != nil {
		return err
	}
	return createFile(path, append(text, '\n'))
}

var errReaderDamaged = errors.New("the read-only credential is damaged: create a new one with the -reader flag of gen secrets")

// newReadOnlyError parses the file of a ReaderCredential, and returns the credential in a ReadOnlyError. It returns a
// different error if the file is invalid.
func newReadOnlyError(text []byte) error {
	var f readerCredentialFile
	if json.Unmarshal(text, &f) != nil {
		return errReaderDamaged
	}
	if f.APIVersion != fileAPIVersion {
		return errNewer
	}
	pair := credential.KeyPair{Certificate: []byte(f.Certificate), Key: f.Key.Secret}
	if _, err := pair.TLS(); err != nil || !x509.NewCertPool().AppendCertsFromPEM([]byte(f.CA)) {
		return errReaderDamaged
	}
	return ReadOnlyError{&ReaderCredential{Cluster: f.Cluster, Fingerprint: f.Fingerprint, CA: []byte(f.CA), Pair: pair}}
}
