package secrets

import (
	"bytes"
	"fmt"

	"muster/internal/base/encryption"
)

// encryptedFileError is the error for a file that another program has encrypted.
type encryptedFileError encryption.Format

func (e encryptedFileError) Error() string {
	return fmt.Sprintf("this is encrypted with %s: decrypt it first; with -secrets <(%s) the key touches no disk", e.Tool, e.DecryptCommand)
}

// checkNotEncrypted returns an error if a text that is no bundle has a mark of encryption. The text may be only the start
// of a file, which lacks the metadata of SOPS.
func checkNotEncrypted(text []byte) error {
	for _, format := range encryption.Formats {
		if bytes.Contains(text, []byte(format.Marker)) {
			return encryptedFileError(format)
		}
	}
	return nil
}
