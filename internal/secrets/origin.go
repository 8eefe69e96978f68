package secrets

import "cmp"

// OriginFingerprint returns the fingerprint of the cluster's first secrets. The fingerprint is public and survives a
// rotation, so gen serve still recognizes the disks that it has installed.
func (b *Bundle) OriginFingerprint() string { return cmp.Or(b.origin, b.Fingerprint()) }

// SetOriginFingerprint marks a new bundle as a rotation of the secrets with this OriginFingerprint.
func (b *Bundle) SetOriginFingerprint(fingerprint string) { b.origin = fingerprint }
