package secrets

import (
	"bytes"
	"fmt"
)

// encrypted is the error for a file that another program has encrypted.
type encrypted struct {
	// mark is in the first lines of each such file.
	mark, program, decrypt string
}

func (e encrypted) Error() string {
	return fmt.Sprintf("this is encrypted with %s: decrypt it first; with -secrets <(%s FILE) the key touches no disk",
		e.program, e.decrypt)
}

// SOPS writes each value as ENC[AES256_GCM,data:…] in all its formats (aes/cipher.go), and its own keys only at the end
// of a file. The others are the first lines of age's two formats (c2sp.org/age).
var encryptions = []encrypted{
	{"ENC[AES256_GCM,", "SOPS", "sops -d"},
	{"age-encryption.org/v1", "age", "age -d -i KEY"},
	{"-----BEGIN AGE ENCRYPTED FILE-----", "age", "age -d -i KEY"},
}

// refuseEncrypted returns an error if a text that is no bundle has a mark of encryption.
func refuseEncrypted(text []byte) error {
	for _, e := range encryptions {
		if bytes.Contains(text, []byte(e.mark)) {
			return e
		}
	}
	return nil
}
