package secrets

import (
	"bytes"
	"fmt"

	"muster/internal/base/encryption"
)

// encryptedFileError is the error for a secrets file that a tool such as SOPS has encrypted.
type encryptedFileError encryption.Format

func (e encryptedFileError) Error() string {
	return fmt.Sprintf("this is encrypted with %s: decrypt it first; with -secrets <(%s) the key touches no disk", e.Tool, e.DecryptCommand)
}

// checkNotEncrypted returns an error if text, which is not a valid bundle, contains the marker of a known encryption
// tool. text may be only the start of a file, without the SOPS metadata.
func checkNotEncrypted(text []byte) error {
	for _, format := range encryption.Formats {
		if bytes.Contains(text, []byte(format.Marker)) {
			return encryptedFileError(format)
		}
	}
	return nil
}
