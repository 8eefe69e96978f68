package online

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"muster/profiles"
)

// mergedKey holds all copies of an OpenPGP key, and combines them as gpg --import does.
type mergedKey struct {
	fingerprint string
	copies      []*openpgp.Entity
}

// parsePublicKeys returns the OpenPGP keys in a file, which may be binary or contain several ASCII-armored blocks.
func parsePublicKeys(data []byte) (all []*openpgp.Entity, err error) {
	const begin = "-----BEGIN PGP PUBLIC KEY BLOCK-----"
	blocks := bytes.Split(data, []byte(begin))
	if len(blocks) == 1 {
		return openpgp.ReadKeyRing(bytes.NewReader(data))
	}
	for _, block := range blocks[1:] {
		keys, failure := openpgp.ReadArmoredKeyRing(bytes.NewReader(append([]byte(begin), block...)))
		all = append(all, keys...)
		err = errors.Join(err, failure)
	}
	return all, err
}

func formatFingerprint(e *openpgp.Entity) string { return fmt.Sprintf("%X", e.PrimaryKey.Fingerprint) }

// selfSignature describes a key's self-signature. expires is zero if the key never expires.
type selfSignature struct {
	created, expires time.Time
	// usesSHA1 is also true if a subkey's signature over the primary key does.
	usesSHA1 bool
}

func (b selfSignature) isExpiredAt(t time.Time) bool {
	return !b.expires.IsZero() && t.After(b.expires)
}

// selfSignatures is a non-empty list that is sorted by creation time.
type selfSignatures []selfSignature

func newSelfSignatures(public *packet.PublicKey, signatures []*packet.Signature) (all selfSignatures) {
	for _, s := range signatures {
		b := selfSignature{created: s.CreationTime}
		b.usesSHA1 = s.Hash == crypto.SHA1 || (s.EmbeddedSignature != nil && s.EmbeddedSignature.Hash == crypto.SHA1)
		if s.KeyLifetimeSecs != nil && *s.KeyLifetimeSecs > 0 {
			b.expires = public.CreationTime.Add(time.Duration(*s.KeyLifetimeSecs) * time.Second)
		}
		all = append(all, b)
	}
	slices.SortStableFunc(all, func(a, b selfSignature) int { return a.created.Compare(b.created) })
	return all
}

func (all selfSignatures) newest() selfSignature { return all[len(all)-1] }

// withoutSHA1 returns the self-signatures that Sequoia considers. The result may be empty.
func (all selfSignatures) withoutSHA1() selfSignatures {
	return slices.DeleteFunc(slices.Clone(all), func(b selfSignature) bool { return b.usesSHA1 })
}

// newestAt returns the self-signature that was the newest at time t.
func (all selfSignatures) newestAt(t time.Time) (selfSignature, bool) {
	for _, b := range slices.Backward(all) {
		if !b.created.After(t) {
			return b, true
		}
	}
	return selfSignature{}, false
}

// primarySelfSignatures returns the primary key's self-signatures from all copies of the key.
func (k mergedKey) primarySelfSignatures() selfSignatures {
	var signatures []*packet.Signature
	for _, e := range k.copies {
		if e.SelfSignature != nil {
			signatures = append(signatures, e.SelfSignature)
		}
		for _, identity := range e.Identities {
			for _, s := range identity.Signatures {
				if s.CheckKeyIdOrFingerprint(e.PrimaryKey) && s.SigType != packet.SigTypeCertificationRevocation {
					signatures = append(signatures, s)
				}
			}
		}
	}
	if len(signatures) == 0 {
		return selfSignatures{{created: k.copies[0].PrimaryKey.CreationTime}}
	}
	return newSelfSignatures(k.copies[0].PrimaryKey, signatures)
}

// signingKey is the primary key or subkey that created a signature.
type signingKey struct {
	public *packet.PublicKey
	// chain holds the self-signatures of the primary key, followed by those of the subkey if a subkey signed.
	chain   []selfSignatures
	revoked bool
}

func (k mergedKey) findSigningKey(id uint64) (s signingKey, found bool) {
	var ofSubkey []*packet.Signature
	for _, e := range k.copies {
		s.revoked = s.revoked || len(e.Revocations) > 0
		if e.PrimaryKey.KeyId == id {
			s.public = e.PrimaryKey
		}
		for _, subkey := range e.Subkeys {
			if subkey.PublicKey.KeyId == id {
				s.public = subkey.PublicKey
				s.revoked = s.revoked || len(subkey.Revocations) > 0
				ofSubkey = append(ofSubkey, subkey.Sig)
			}
		}
	}
	if s.public == nil {
		return s, false
	}
	s.chain = []selfSignatures{k.primarySelfSignatures()}
	if len(ofSubkey) > 0 {
		s.chain = append(s.chain, newSelfSignatures(s.public, ofSubkey))
	}
	return s, true
}

// detachedSignature is an OpenPGP signature of version 3, 4 or 6.
type detachedSignature struct {
	issuer uint64
	made   time.Time
	// outdatedReason explains why Debian's policy for the Sequoia verifier rejects the signature. It is empty
	// otherwise.
	outdatedReason string
	verify         func(public *packet.PublicKey, signed []byte) error
}

// parseSignatures parses detached OpenPGP signatures, in binary or ASCII-armored form.
func parseSignatures(data []byte) (all []detachedSignature, err error) {
	var from io.Reader = bytes.NewReader(data)
	if block, err := armor.Decode(bytes.NewReader(data)); err == nil {
		from = block.Body
	}
	for packets := packet.NewOpaqueReader(from); ; {
		raw, err := packets.Next()
		if err != nil {
			break
		}
		if s, isOld := parseV3Signature(raw.Contents); isOld {
			all = append(all, s)
			continue
		}
		parsed, _ := raw.Parse() // skip a packet that cannot be parsed, because another signature may be valid
		if s, is := parsed.(*packet.Signature); is && s.IssuerKeyId != nil {
			all = append(all, newDetachedSignature(s))
		}
	}
	if len(all) == 0 {
		return nil, inconclusiveErrorf("gen cannot read its signature")
	}
	return all, nil
}

func newDetachedSignature(s *packet.Signature) detachedSignature {
	found := detachedSignature{issuer: *s.IssuerKeyId, made: s.CreationTime, verify: func(public *packet.PublicKey, signed []byte) error {
		sum, err := s.PrepareVerify()
		if err != nil {
			return inconclusiveErrorf("gen cannot verify its signature: %w", err)
		}
		hashSignedData(sum, s.SigType, signed)
		return public.VerifySignature(sum, s)
	}}
	if s.Hash == crypto.SHA1 {
		found.outdatedReason = "uses SHA-1"
	}
	return found
}

func hashSignedData(sum hash.Hash, kind packet.SignatureType, signed []byte) {
	if kind == packet.SigTypeText {
		sum = openpgp.NewCanonicalTextHash(sum)
	}
	sum.Write(signed)
}

// openPGPHashAlgorithms maps the hash algorithm IDs of RFC 4880, section 9.4, to Go's hashes.
var openPGPHashAlgorithms = map[byte]crypto.Hash{2: crypto.SHA1, 8: crypto.SHA256, 9: crypto.SHA384, 10: crypto.SHA512}

// parseV3Signature parses a version 3 RSA signature (RFC 4880, section 5.2.2), which the OpenPGP library does not
// support. The older repositories on pkgs.k8s.io and many rpm packages use this format.
func parseV3Signature(body []byte) (detachedSignature, bool) {
	const atType, atTime, atIssuer, atAlgorithm, atHash, atNumber = 2, 3, 7, 15, 16, 21
	if len(body) <= atNumber || body[0] != 3 || body[atAlgorithm] != byte(packet.PubKeyAlgoRSA) ||
		!openPGPHashAlgorithms[body[atHash]].Available() {
		return detachedSignature{}, false
	}
	return detachedSignature{
		issuer: binary.BigEndian.Uint64(body[atIssuer:]), made: time.Unix(int64(binary.BigEndian.Uint32(body[atTime:])), 0),
		outdatedReason: "has the format of version 3",
		verify: func(public *packet.PublicKey, signed []byte) error {
			number := body[atNumber:]
			rsaKey, is := public.PublicKey.(*rsa.PublicKey)
			if !is || len(number) > rsaKey.Size() {
				return rsa.ErrVerification
			}
			algorithm := openPGPHashAlgorithms[body[atHash]]
			sum := algorithm.New()
			hashSignedData(sum, packet.SignatureType(body[atType]), signed)
			sum.Write(body[atType:atIssuer])
			padded := append(make([]byte, rsaKey.Size()-len(number)), number...)
			return rsa.VerifyPKCS1v15(rsaKey, algorithm, sum.Sum(nil), padded)
		},
	}, true
}

// errUnknownSigningKey means that a signature was created by a key that the machine does not have.
var errUnknownSigningKey = errors.New("is not among gpgKeys")

// verifySignature returns nil if every verifier accepts one of the signatures. It returns an inconclusiveError if only
// some verifiers do.
func verifySignature(signed, signatureFile []byte, keys []mergedKey, verifiers []profiles.SignatureVerifier, now time.Time) error {
	signatures, err := parseSignatures(signatureFile)
	if err != nil {
		return err
	}
	var refusals []error
	for _, v := range verifiers {
		if err := verifyWithVerifier(v, signed, signatures, keys, now); err != nil {
			refusals = append(refusals, err)
		}
	}
	switch len(refusals) {
	case 0:
		return nil
	case len(verifiers):
		return refusals[0]
	}
	return inconclusiveError{refusals[0]}
}

func verifyWithVerifier(v profiles.SignatureVerifier, signed []byte, signatures []detachedSignature, keys []mergedKey,
	now time.Time) error {
	refusal := fmt.Errorf("it is signed by the key %016X, which %w", signatures[0].issuer, errUnknownSigningKey)
	for _, s := range signatures {
		for _, k := range keys {
			by, found := k.findSigningKey(s.issuer)
			if !found {
				continue
			}
			err := s.verify(by.public, signed)
			if isInconclusive(err) {
				return err
			}
			if err != nil {
				return errors.New("its signature does not fit its contents")
			}
			refusal = checkVerifierPolicy(v, k.fingerprint, by, s, now)
			if refusal == nil {
				return nil
			}
		}
	}
	return refusal
}

// checkVerifierPolicy returns an error if a verifier would reject a cryptographically valid signature, for example
// because the key has expired. profiles/verifiers.txt describes the rules.
func checkVerifierPolicy(v profiles.SignatureVerifier, fingerprint string, by signingKey, s detachedSignature, now time.Time) error {
	if v == profiles.RPM {
		return nil
	}
	if by.revoked {
		return inconclusiveErrorf("the key %s is revoked, so %s may refuse it", fingerprint, v)
	}
	if err := checkKeyStrength(v, fingerprint, by); err != nil {
		return err
	}
	for _, all := range by.chain {
		b := all.newest()
		when := s.made
		switch v {
		case profiles.GPGV:
			when = now
		case profiles.SQV:
			var bound bool
			all = all.withoutSHA1()
			b, bound = all.newestAt(s.made)
			if !bound {
				return fmt.Errorf("it was signed on %s, and the oldest copy of the key %s is from %s, so %s refuses it",
					formatDate(s.made), fingerprint, formatDate(all[0].created), v)
			}
		}
		if b.isExpiredAt(when) {
			return fmt.Errorf("the key %s expired on %s, so %s refuses the signature of %s", fingerprint, formatDate(b.expires), v,
				formatDate(s.made))
		}
	}
	if v == profiles.SQV && s.outdatedReason != "" {
		return inconclusiveErrorf("its signature %s, which %s refuses under Debian's policy", s.outdatedReason, v)
	}
	return nil
}

// checkKeyStrength returns an error for a key that Sequoia's policy rejects. Debian's exception for SHA-1 has ended on
// 2026-02-01 (default-sequoia.config of apt 3.0). The policy of rpm depends on the machine's crypto-policies.
func checkKeyStrength(v profiles.SignatureVerifier, fingerprint string, by signingKey) error {
	weakness := ""
	if slices.ContainsFunc(by.chain, func(all selfSignatures) bool { return len(all.withoutSHA1()) == 0 }) {
		weakness = "has only self-signatures with SHA-1"
	}
	if key, isRSA := by.public.PublicKey.(*rsa.PublicKey); isRSA && key.N.BitLen() < 2048 {
		weakness = fmt.Sprintf("has only %d bits", key.N.BitLen())
	}
	if by.public.PubKeyAlgo == packet.PubKeyAlgoDSA {
		weakness = "uses DSA"
	}
	switch {
	case weakness == "", v == profiles.GPGV:
		return nil
	case v == profiles.SQV:
		return fmt.Errorf("the key %s %s, so %s refuses it until its publisher renews it", fingerprint, weakness, v)
	}
	return inconclusiveErrorf("the key %s %s, so %s may refuse it", fingerprint, weakness, v)
}

func formatDate(t time.Time) string { return t.UTC().Format(time.DateOnly) }
