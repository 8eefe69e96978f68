// Package encryption recognises files that a secret management tool has encrypted.
package encryption

import (
	"bytes"
	"regexp"
)

// Format is one kind of encrypted file.
type Format struct {
	Tool string
	// Marker starts the file. For SOPS it starts each value.
	Marker string
	// DecryptCommand is the command that prints the plain text of FILE.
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

// sopsMetadataPattern matches the start of the block that SOPS adds to YAML, dotenv, INI and JSON. Binary files become JSON.
var sopsMetadataPattern = regexp.MustCompile(`(?m)^(sops:|sops_mac=|\[sops\])|\A\s*\{(?s:.*)"sops":\s*\{`)

// Detect returns the format of an encrypted file. A file that only quotes encrypted text is not encrypted.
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

// DecryptAdvice tells users how to decrypt a file without exposing its plain text to git.
func (f Format) DecryptAdvice() string {
	if f == GitCrypt {
		return "run git-crypt unlock"
	}
	return "list a new file in .gitignore, write the output of " + f.DecryptCommand + " to it, and use that file"
}
