package project

import (
	"bytes"
	"os"
	"path/filepath"

	"muster/internal/spec"
	"muster/internal/spec/starter"
)

// writeFingerprintToSpec writes the fingerprint of the secrets that were read or made into a spec that asks for it, as those of gen
// init do, and notes the outcome in k. Scripts use one spec with several secrets, so only those next to the spec are
// filled in. New ones elsewhere get a comment, which keeps a later run without -secrets from filling in others. It
// reports whether the spec may have got either since it was read, also from a parallel run.
func (p *Project) writeFingerprintToSpec(cluster *spec.Cluster, k *SecretsInfo) (edited bool) {
	usual := filepath.Clean(p.SecretsFile()) == filepath.Clean(p.defaultSecretsFile())
	if cluster.Spec.SecretsFingerprint.Set || (!usual && !k.New) {
		return false
	}
	if info, err := os.Stat(p.Spec); err != nil || !info.Mode().IsRegular() || isPiped(p.Spec) {
		return false
	}
	text, err := os.ReadFile(p.Spec)
	if err != nil { // it has gone since it was read, so it asks for nothing
		return false
	}
	fingerprint := p.loaded.bundle.Fingerprint()
	if earlier := starter.ReadFingerprintComment(text); earlier != "" && earlier != fingerprint {
		k.Fingerprint = fingerprint
		k.EarlierFingerprint = earlier
		return k.New
	}
	write := starter.WriteFingerprintComment
	if usual {
		write = starter.SetFingerprint
	}
	if bytes.Equal(write(text, fingerprint), text) {
		return bytes.Contains(text, []byte(fingerprint))
	}
	changed, err := editSpec(p.Spec, func(text []byte) ([]byte, error) { return write(text, fingerprint), nil })
	if changed || err != nil {
		k.Fingerprint = fingerprint
	}
	k.FilledIn = changed && usual
	k.FillInError = err
	return err == nil
}
