package secrets

import "muster/internal/secrets/credential"

// purposeLocalVMs is an input of the key derivation. It must never change, or gen would lose access to existing local
// VMs.
const purposeLocalVMs = "virtual machines"

// DeriveForLocalVMs derives the secrets of the local cluster that gen up runs. The local and the real cluster reject
// each other's credentials and backups. The result reveals nothing about the real secrets.
func (b *Bundle) DeriveForLocalVMs() *Bundle {
	return &Bundle{seed: credential.NewSecret(b.derive(seedSize, "", purposeLocalVMs)), created: b.created}
}
