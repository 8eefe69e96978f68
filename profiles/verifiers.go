package profiles

import (
	_ "embed"
	"slices"
	"strings"

	"muster/internal/decode"
)

//go:embed verifiers.txt
var verifiersFile string

// SignatureVerifier is a program that checks the signatures of package lists or packages. verifiers.txt describes each.
type SignatureVerifier string

// The verifiers.
const (
	GPGV       SignatureVerifier = "gpgv"
	SQV        SignatureVerifier = "sqv"
	RPM        SignatureVerifier = "rpm"
	RPMSequoia SignatureVerifier = "rpm-sequoia"
)

var verifiersByPackageManager = map[string][]SignatureVerifier{"apt": {GPGV, SQV}, "yum": {RPM, RPMSequoia}}

// Verifiers returns those that the profile's machines may have.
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
