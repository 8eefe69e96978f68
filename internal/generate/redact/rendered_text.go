package redact

import (
	"fmt"
	"regexp"
	"strings"
)

// passwordHashPattern matches a user's password in the settings of both formats, whatever its shape is.
var passwordHashPattern = regexp.MustCompile(`(?m)^([ -]*(?:passwordHash|hashed_passwd): )(?:[^"\n]|"[^"\n]).*`)

// builtinFalsePositives is what looks like a secret in Muster's scripts, of this gen or an earlier one. A test finds such places.
var builtinFalsePositives = []string{
	`--match-token "LABEL=$label"`,
	`'s/^ *client-key-data: //p'`,
	`'s/^ *client-key: //p'`,
	`*' client-key-data: '*`,
	`X-aws-ec2-metadata-token: $token`,
	`automountServiceAccountToken: false`,
}

// RenderedText is Text for rendered output whose origin is unknown, and which may contain Muster's scripts.
func RenderedText(text string) string {
	var unmask []string
	for i, code := range builtinFalsePositives {
		if mask := fmt.Sprintf("our-code-%d.", i); !strings.Contains(text, mask) {
			text = strings.ReplaceAll(text, code, mask)
			unmask = append(unmask, mask, code)
		}
	}
	redacted := passwordHashPattern.ReplaceAllString(Text(text), "${1}"+Mark)
	if redacted != strings.ReplaceAll(text, "\r\n", "\n") { // Text also changes the line ends of a manifest
		text = redacted
	}
	return strings.NewReplacer(unmask...).Replace(text)
}
