// Package encryption detects files that a secret management tool, such as SOPS or age, has encrypted. Start reading at
// Detect.
package encryption

import (
	"bytes"
	"regexp"
)

// Format describes the encrypted files of one tool.
type Format struct {
	Tool string
	// Marker is the prefix of an encrypted file. For SOPS, it is the prefix of each encrypted value.
	Marker string
	// DecryptCommand is the shell command that prints the plaintext of FILE.
	DecryptCommand string
}

// The formats that callers treat specially.
var (
	SOPS     = Format{"SOPS", "ENC[AES256_GCM,", "sops -d FILE"}
	GitCrypt = Format{"git-crypt", "\x00GITCRYPT\x00", "git-crypt smudge <FILE"}
)

// Formats lists all known formats. Sources: aes/cipher.go of SOPS, and c2sp.org/age.
var Formats = []Format{
	SOPS, GitCrypt,
	{"age", "age-encryption.org/v1", "age -d -i KEY FILE"},
	{"age", "-----BEGIN AGE ENCRYPTED FILE-----", "age -d -i KEY FILE"},
	{"GnuPG", "-----BEGIN PGP MESSAGE-----", "gpg -d FILE"},
	{"Ansible Vault", "$ANSIBLE_VAULT;", "ansible-vault view FILE"},
}

// sopsMetadataPattern matches the start of the metadata block that SOPS adds to YAML, dotenv, INI and JSON files. SOPS
// stores binary files as JSON.
var sopsMetadataPattern = regexp.MustCompile(`(?m)^(sops:|sops_mac=|\[sops\])|\A\s*\{(?s:.*)"sops":\s*\{`)

// Detect returns the format of data if it is an encrypted file. A file that merely quotes encrypted text does not
// count as encrypted.
func Detect(data []byte) (_ Format, encrypted bool) {
	data = bytes.TrimLeft(data, "\ufeff \t\r\n")
	for _, f := range Formats {
		if bytes.HasPrefix(data, []byte(f.Marker)) {
			return f, true
		}
	}
	if bytes.Contains(data, []byte(SOPS.Marker)) && sopsMetadataPattern.Match(data) {
		return SOPS, true
	}
	return Format{}, false
}

// DecryptAdvice returns instructions for decrypting a file without exposing its plaintext to git.
func (f Format) DecryptAdvice() string {
	if f == GitCrypt {
		return "run git-crypt unlock"
	}
	return "list a new file in .gitignore, write the output of " + f.DecryptCommand + " to it, and use that file"
}
