package rendezvous

import "context"

// Encryption describes the user's own EncryptionConfiguration on a control plane, without its keys. It is zero if there
// is none.
type Encryption struct {
	// File is its path on the machine.
	File string `json:"file,omitempty"`
	// Digest is that of its words, without comments and layout.
	Digest string `json:"digest,omitempty"`
	// Keys are the digests of its keys, and the words identity and kms, in the order of the file. The API server writes
	// with the first. They are empty if they cannot be told with certainty.
	Keys []string `json:"keys,omitempty"`
	// Unknown says why the file or the API server's manifest could not be read.
	Unknown string `json:"unknown,omitempty"`
}

// Encryption lets a control plane compare its file with that of this one before it joins.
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
