package secrets

import "muster/internal/secrets/credential"

// purposeLocal is a part of the promise of derivationSalt: with another one gen could not reach its machines any more.
const purposeLocal = "virtual machines"

// Local derives the secrets of the cluster that gen up runs. That cluster and the real one accept none of each other's
// credentials and backups, and nothing about the real secrets follows from the result.
func (b *Bundle) Local() *Bundle {
	return &Bundle{seed: credential.NewSecret(b.derive(seedSize, "", purposeLocal)), created: b.created}
}
