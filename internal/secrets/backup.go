package secrets

import (
	"strings"

	"muster/internal/secrets/credential"
)

// purposeBackup is an input of the key derivation. It must never change, or existing backups could not be decrypted.
const purposeBackup = "backup key"

// BackupKey derives the private key that decrypts the cluster's backups, in age's text format. Control planes have
// only the public key.
func (a *Authority) BackupKey() credential.Secret {
	const x25519Size = 32
	key := a.bundle.derive(x25519Size, a.cluster, purposeBackup)
	return credential.NewSecret([]byte(strings.ToUpper(encodeBech32("age-secret-key-", key))))
}

// encodeBech32 encodes data as specified in BIP 173. The age library parses this format, but writes it only for keys
// that the library generates.
func encodeBech32(prefix string, data []byte) string {
	var groups []byte // 5-bit groups
	held, bits := 0, 0
	for _, b := range data {
		held = held<<8&0xfff | int(b)
		for bits += 8; bits >= 5; bits -= 5 {
			groups = append(groups, byte(held>>(bits-5)&31))
		}
	}
	if bits > 0 {
		groups = append(groups, byte(held<<(5-bits)&31))
	}
	var high, low []byte
	for _, c := range []byte(prefix) {
		high, low = append(high, c>>5), append(low, c&31)
	}
	sum := uint32(1)
	for _, part := range [][]byte{high, {0}, low, groups, make([]byte, 6)} {
		for _, group := range part {
			top := sum >> 25
			sum = sum&0x1ffffff<<5 ^ uint32(group)
			for i, generator := range []uint32{0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3} {
				sum ^= generator * (top >> i & 1)
			}
		}
	}
	for i := range 6 {
		groups = append(groups, byte((sum^1)>>(5*(5-i))&31))
	}
	text := []byte(prefix + "1")
	for _, group := range groups {
		text = append(text, "qpzry9x8gf2tvdw0s3jn54khce6mua7l"[group])
	}
	return string(text)
}
