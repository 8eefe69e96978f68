package secrets

import (
	"encoding/base64"
	"encoding/hex"

	"muster/internal/secrets/credential"
)

// SeedTexts returns the seed in the encodings that may appear in a text, so that the caller can remove them.
func (b *Bundle) SeedTexts() []credential.Secret {
	seed := b.seed.Reveal()
	return []credential.Secret{
		credential.NewSecret([]byte(base64.RawStdEncoding.EncodeToString(seed))),
		credential.NewSecret([]byte(hex.EncodeToString(seed))),
	}
}
