package redact

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"regexp"

	"muster/internal/plan"
)

// assignedValuePattern matches the value in a line of node.conf or JSON.
var assignedValuePattern = regexp.MustCompile(`(=|: ")\w+`)

// Credentials returns the contents of a machine's file, with everything derived from the cluster's secrets redacted.
func Credentials(path string, contents []byte) (out []byte) {
	if plan.FromSecrets(path, nil) {
		return []byte(describeCredential(contents))
	}
	for line := range bytes.Lines(contents) {
		if plan.FromSecrets(path, line) {
			line = assignedValuePattern.ReplaceAll(line, []byte("${1}"+Mark))
		}
		out = append(out, line...)
	}
	return out
}

// signedTokenPattern matches a signed token (a grant or signed labels): base64-encoded JSON, a dot, and a signature.
var signedTokenPattern = regexp.MustCompile(`(eyJ[\w-]+)\.[\w-]+`)

// describeCredential returns the non-secret facts in a certificate or signed token, such as the subject or a pool's
// expiry date. The result contains nothing that is derived from the cluster's secrets.
func describeCredential(contents []byte) string {
	if block, _ := pem.Decode(contents); block != nil {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			return fmt.Sprintf("%s: a certificate for %s %v %v\n", Mark, c.Subject, c.DNSNames, c.IPAddresses)
		}
	}
	var out string
	for _, found := range signedTokenPattern.FindAllSubmatch(contents, -1) {
		var claims map[string]any
		if text, err := base64.RawURLEncoding.DecodeString(string(found[1])); err == nil && json.Unmarshal(text, &claims) == nil {
			delete(claims, "serial")
			text, _ = json.Marshal(claims) // cannot fail: the claims were just decoded from JSON
			out += fmt.Sprintf("%s: a signature for %s\n", Mark, text)
		}
	}
	return cmp.Or(out, Mark+"\n")
}
