package show

import (
	"fmt"
	"regexp"
	"strings"

	"muster/internal/generate/redact"
	"muster/internal/node"
)

// passwordHash matches a user's password in the settings of both formats, whatever its shape is.
var passwordHash = regexp.MustCompile(`(?m)^([ -]*(?:passwordHash|hashed_passwd): )(?:[^"\n]|"[^"\n]).*`)

// ourCode is what looks like a secret in Muster's scripts, of this gen or an earlier one. A test finds such places.
var ourCode = []string{
	`--match-token "LABEL=$label"`,
	`'s/^ *client-key-data: //p'`,
	`'s/^ *client-key: //p'`,
	`*' client-key-data: '*`,
	`X-aws-ec2-metadata-token: $token`,
	`automountServiceAccountToken: false`,
}

// withoutSecrets returns the text of a file without credentials, and without what looks like a secret.
func withoutSecrets(f node.File) string {
	if f.Path == node.SnippetPart {
		return string(redact.Snippet(f.Contents))
	}
	text := string(redact.Credentials(f.Path, f.Contents))
	var unmask []string
	for i, code := range ourCode {
		if mask := fmt.Sprintf("our-code-%d.", i); !strings.Contains(text, mask) {
			text = strings.ReplaceAll(text, code, mask)
			unmask = append(unmask, mask, code)
		}
	}
	redacted := passwordHash.ReplaceAllString(redact.Text(text), "${1}"+redact.Mark)
	if redacted != strings.ReplaceAll(text, "\r\n", "\n") { // redact also changes the line ends of a manifest
		text = redacted
	}
	return strings.NewReplacer(unmask...).Replace(text)
}
