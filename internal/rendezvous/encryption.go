package rendezvous

import "context"

// Encryption summarizes a user-provided EncryptionConfiguration on a control plane, without revealing its keys. It is
// the zero value if there is no such file.
type Encryption struct {
	// File is the configuration's path on the host.
	File string `json:"file,omitempty"`
	// Digest is a hash of the file that ignores comments and formatting.
	Digest string `json:"digest,omitempty"`
	// Keys lists the digest of each key, and "identity" or "kms" for these providers, in file order. The API server
	// encrypts with the first entry. Keys is empty if the file cannot be parsed reliably.
	Keys []string `json:"keys,omitempty"`
	// Unknown is the error message if the file or the API server's manifest could not be read.
	Unknown string `json:"unknown,omitempty"`
}

// Encryption returns a summary of the local EncryptionConfiguration, which a joining control plane compares with its
// own file.
func (s *Service) Encryption(ctx context.Context, id Identity) (Encryption, error) {
	if err := s.checkControlPlane(ctx, id, nil); err != nil {
		return Encryption{}, err
	}
	found, err := s.Cluster.Encryption(ctx)
	if err != nil {
		return Encryption{}, clusterError(err)
	}
	return found, nil
}
