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

// assignedValuePattern matches the value in a line of node.conf or of JSON.
var assignedValuePattern = regexp.MustCompile(`(=|: ")\w+`)

// Credentials returns a file of a machine without what comes from the cluster's secrets.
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

// signedTokenPattern matches a grant or signed labels: JSON in base64, and a signature.
var signedTokenPattern = regexp.MustCompile(`(eyJ[\w-]+)\.[\w-]+`)

// describeCredential returns what a credential says about its machine, such as the end of a pool, and nothing that comes from the
// secrets.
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
			text, _ = json.Marshal(claims) // it was JSON before
			out += fmt.Sprintf("%s: a signature for %s\n", Mark, text)
		}
	}
	return cmp.Or(out, Mark+"\n")
}
