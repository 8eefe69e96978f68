package project

import (
	"context"
	"errors"
	"fmt"
	"os"

	"muster/internal/secrets"
	"muster/internal/spec"
)

// ReadOnlyCredential returns the read-only credential if the user passed one instead of the secrets. Otherwise it
// returns nil. It ignores read errors, which LoadClusterSecrets reports.
func (p *Project) ReadOnlyCredential() *secrets.ReaderCredential {
	var readOnly secrets.ReadOnlyError
	if _, err := p.loadExistingSecrets(context.Background()); errors.As(err, &readOnly) {
		return readOnly.Reader
	}
	return nil
}

// CheckReadOnlyCredential returns an error if the credential does not match the spec's cluster name or fingerprint.
func (p *Project) CheckReadOnlyCredential(reader *secrets.ReaderCredential, cluster *spec.Cluster) error {
	fix := "create a new one with " + p.Hints.Command("secrets", "-reader", "FILE")
	if name := cluster.Metadata.Name.V; reader.Cluster != name {
		return fmt.Errorf("%s has a credential for the cluster %q, not for %s: %s", p.SecretsDisplayName(), reader.Cluster, name, fix)
	}
	if want := cluster.Spec.SecretsFingerprint; want.Set && want.V != reader.Fingerprint {
		return fmt.Errorf("%s has a credential of the secrets %q, but %s is %s, as after a rotation: %s", p.SecretsDisplayName(),
			reader.Fingerprint, p.fingerprintPosition(cluster), want.V, fix)
	}
	return nil
}

// CreateReadOnlyCredential writes the cluster's read-only credential to a new file.
func (p *Project) CreateReadOnlyCredential(ctx context.Context, cluster *spec.Cluster, path string) (SecretsInfo, error) {
	bundle, err := p.LoadClusterSecrets(cluster)
	if err != nil {
		return SecretsInfo{}, err
	}
	authority, err := bundle.Authority(cluster.Metadata.Name.V)
	if err != nil {
		return SecretsInfo{}, err
	}
	reader, err := authority.ReaderCredential()
	if err != nil {
		return SecretsInfo{}, err
	}
	return p.createCredential(ctx, path, reader.Fingerprint, reader.Create)
}

func (p *Project) createCredential(ctx context.Context, path, fingerprint string, create func(path string) error) (SecretsInfo, error) {
	if path == "" || path == StandardInput {
		return SecretsInfo{}, UsageError("gen does not print credentials: pass the name of a new file")
	}
	if _, err := os.Lstat(path); err == nil {
		return SecretsInfo{}, fmt.Errorf("%s already exists, and gen secrets never replaces a file: choose another name", path)
	}
	if err := p.keepSecretsOutOfGit(ctx, path, nil); err != nil {
		return SecretsInfo{}, err
	}
	if err := create(path); err != nil {
		return SecretsInfo{}, err
	}
	return SecretsInfo{Fingerprint: fingerprint, New: true}, nil
}
