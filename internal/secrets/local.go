package secrets

import "muster/internal/secrets/credential"

// purposeLocalVMs is a part of the promise of derivationSalt: with another one gen could not reach its machines any more.
const purposeLocalVMs = "virtual machines"

// DeriveForLocalVMs derives the secrets of the cluster that gen up runs. That cluster and the real one accept none of each other's
// credentials and backups, and nothing about the real secrets follows from the result.
func (b *Bundle) DeriveForLocalVMs() *Bundle {
	return &Bundle{seed: credential.NewSecret(b.derive(seedSize, "", purposeLocalVMs)), created: b.created}
}
