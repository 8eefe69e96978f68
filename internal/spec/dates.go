package spec

import (
	"crypto/x509"
	"encoding/pem"
	"time"
)

// DefaultCNIVersions returns the newest versions of Cilium and Calico whose digests are built into Muster.
func DefaultCNIVersions() (ciliumVersion, calicoVersion string) {
	return ciliumPlugin.knownVersions[0], calicoPlugin.knownVersions[0]
}

// latestCertificateExpiry returns the latest expiry time of the certificates in a PEM bundle.
func latestCertificateExpiry(certificates []byte) time.Time {
	var last time.Time
	for block, rest := pem.Decode(certificates); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err == nil && certificate.NotAfter.After(last) {
			last = certificate.NotAfter
		}
	}
	return last
}
