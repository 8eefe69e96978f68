package secrets

import "cmp"

// OriginFingerprint returns the fingerprint of the cluster's first secrets. It is public, and survives a rotation, so gen serve
// still recognizes the disks that it has installed.
func (b *Bundle) OriginFingerprint() string { return cmp.Or(b.origin, b.Fingerprint()) }

// SetOriginFingerprint makes a new bundle the successor of those with this Origin.
func (b *Bundle) SetOriginFingerprint(fingerprint string) { b.origin = fingerprint }
