package spec

import (
	"slices"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"
)

// sshKeyTypes are the public key types that OpenSSH accepts. It rejects DSA keys from version 7.0 on.
var sshKeyTypes = []string{
	"ssh-ed25519", "ssh-rsa", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "sk-ssh-ed25519@openssh.com",
	"sk-ecdsa-sha2-nistp256@openssh.com",
}

// validateSSHKey returns an error message and advice if a line is not an SSH public key. The line may have options
// before the key, a comment after the key, and surrounding white space.
func validateSSHKey(line string) (what, instead string) {
	line = strings.TrimSpace(line)
	words := strings.Fields(line)
	key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	whole := err == nil && slices.Contains(sshKeyTypes, key.Type()) && slices.Contains(words, key.Type()) &&
		!strings.ContainsAny(line, "\r\n")
	switch {
	case strings.Contains(line, "PRIVATE KEY-"), !whole && strings.Contains(line, "PRIVATE KEY"):
		return "this is a private key", "paste the .pub file, and generate a new key: this one is no longer private"
	case !whole && slices.Contains(words, "ssh-dss"):
		return "OpenSSH no longer accepts DSA keys", "generate an ssh-ed25519 key"
	case !whole:
		return "this is not a whole SSH public key", "paste the whole line of the .pub file, which starts with ssh-ed25519 or another type"
	case strings.ContainsFunc(strings.Join(options, ","), isNotPrintableASCII):
		return "the options before this key are not printable ASCII", "move such a text into a script, and name that with command="
	default:
		return "", ""
	}
}

// IsSSHKey reports whether a line is a public key that sshAuthorizedKeys accepts.
func IsSSHKey(line string) bool {
	mistake, _ := validateSSHKey(line)
	return mistake == ""
}

// isSSHKey reports whether the string is a valid key in an SSH key field. Such strings are exempt from the character
// rules, because FormatAuthorizedKey escapes them.
func (s stringValue) isSSHKey() bool { return s.form == "sshKey" && IsSSHKey(s.text) }

// FormatAuthorizedKey returns the authorized_keys line for a key. Characters other than printable ASCII are escaped,
// such as ü as \u00fc, because cloud-init on Python 2 fails on them.
func FormatAuthorizedKey(line string) string {
	var out strings.Builder
	for _, r := range strings.ReplaceAll(strings.TrimSpace(line), "\t", " ") {
		if isNotPrintableASCII(r) {
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

func isNotPrintableASCII(r rune) bool { return r < ' ' || r > '~' }

// AuthorizedKeys returns the lines of the user's authorized_keys.
func (u User) AuthorizedKeys() (lines []string) {
	for _, key := range u.SSHAuthorizedKeys.Items {
		lines = append(lines, FormatAuthorizedKey(key.V))
	}
	return lines
}
