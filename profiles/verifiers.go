package profiles

import (
	_ "embed"
	"slices"
	"strings"

	"muster/internal/decode"
)

//go:embed verifiers.txt
var verifiersFile string

// SignatureVerifier is the tool with which apt or yum verifies the signatures of package lists or packages.
// verifiers.txt describes each tool.
type SignatureVerifier string

// The signature verifiers that apt and yum use.
const (
	GPGV       SignatureVerifier = "gpgv"
	SQV        SignatureVerifier = "sqv"
	RPM        SignatureVerifier = "rpm"
	RPMSequoia SignatureVerifier = "rpm-sequoia"
)

var verifiersByPackageManager = map[string][]SignatureVerifier{"apt": {GPGV, SQV}, "yum": {RPM, RPMSequoia}}

// Verifiers returns the signature verifiers that the profile's machines may use.
func (p *Profile) Verifiers() []SignatureVerifier {
	possible := verifiersByPackageManager[p.Packages.Manager.V]
	var known []SignatureVerifier
	for line := range strings.Lines(verifiersFile) {
		release, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		fits := slices.Contains(decode.Strings(p.OSReleases), release) && slices.Contains(possible, SignatureVerifier(name))
		if fits && !slices.Contains(known, SignatureVerifier(name)) {
			known = append(known, SignatureVerifier(name))
		}
	}
	if len(known) == 0 {
		return possible
	}
	return known
}
