package debian

import (
	"fmt"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
)

// EndOfSupport is when the suite's long term support ends. Debian then moves the suite to oldReleasesURL.
var EndOfSupport = time.Date(2030, time.June, 30, 0, 0, 0, 0, time.UTC)

const oldReleasesURL = "https://archive.debian.org/debian"

// SigningKey describes an OpenPGP key that signs a package archive.
type SigningKey struct {
	Fingerprint, Name string
	// Expires is zero for a key that does not expire.
	Expires time.Time
}

func (k SigningKey) String() string { return fmt.Sprintf("the key %s (%s)", k.Fingerprint, k.Name) }

// Expired reports whether the key is expired at the given time.
func (k SigningKey) Expired(at time.Time) bool { return !k.Expires.IsZero() && at.After(k.Expires) }

// BuiltinKeys returns the Debian archive keys that are embedded in gen.
func BuiltinKeys() ([]SigningKey, error) {
	ring, err := readKeyring("")
	if err != nil {
		return nil, err
	}
	var all []SigningKey
	for _, entity := range ring {
		all = append(all, newSigningKey(entity))
	}
	return all, nil
}

// newSigningKey describes an OpenPGP entity. Expires is the earliest expiry of the primary key and the signing
// subkeys.
func newSigningKey(entity *openpgp.Entity) SigningKey {
	key := SigningKey{Fingerprint: fmt.Sprintf("%X", entity.PrimaryKey.Fingerprint)}
	limit := func(part *packet.PublicKey, binding *packet.Signature) {
		if binding == nil || binding.KeyLifetimeSecs == nil || *binding.KeyLifetimeSecs == 0 {
			return
		}
		end := part.CreationTime.Add(time.Duration(*binding.KeyLifetimeSecs) * time.Second).UTC()
		if key.Expires.IsZero() || end.Before(key.Expires) {
			key.Expires = end
		}
	}
	binding, identity := entity.PrimarySelfSignature()
	if identity != nil {
		key.Name = identity.UserId.Name
	}
	limit(entity.PrimaryKey, binding)
	for _, sub := range entity.Subkeys {
		if sub.Sig.FlagSign {
			limit(sub.PublicKey, sub.Sig)
		}
	}
	return key
}

func (a *Archive) now() time.Time {
	if a.Now == nil {
		return time.Now()
	}
	return a.Now()
}
