package redact

import (
	"fmt"
	"regexp"
	"strings"
)

// passwordHashPattern matches a user's password hash in cloud-config or Ignition settings, in any hash format.
var passwordHashPattern = regexp.MustCompile(`(?m)^([ -]*(?:passwordHash|hashed_passwd): )(?:[^"\n]|"[^"\n]).*`)

// builtinFalsePositives are the fragments of Muster's scripts, current or from earlier releases, that look like
// secrets but are not. A test detects missing entries.
var builtinFalsePositives = []string{
	`--match-token "LABEL=$label"`,
	`'s/^ *client-key-data: //p'`,
	`'s/^ *client-key: //p'`,
	`*' client-key-data: '*`,
	`X-aws-ec2-metadata-token: $token`,
	`automountServiceAccountToken: false`,
}

// RenderedText redacts likely secrets, as Text does, in rendered output whose spec is unknown. It leaves Muster's
// built-in scripts intact.
func RenderedText(text string) string {
	var unmask []string
	for i, code := range builtinFalsePositives {
		if mask := fmt.Sprintf("our-code-%d.", i); !strings.Contains(text, mask) {
			text = strings.ReplaceAll(text, code, mask)
			unmask = append(unmask, mask, code)
		}
	}
	redacted := Text(text)
	if strings.Contains(redacted, "passw") {
		redacted = passwordHashPattern.ReplaceAllString(redacted, "${1}"+Mark)
	}
	if redacted != strings.ReplaceAll(text, "\r\n", "\n") { // keep the original if Text has only changed a manifest's line endings
		text = redacted
	}
	return strings.NewReplacer(unmask...).Replace(text)
}
