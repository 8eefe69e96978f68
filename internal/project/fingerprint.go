package project

import (
	"bytes"
	"os"

	"muster/internal/spec"
	"muster/internal/spec/starter"
)

// writeFingerprintToSpec records the fingerprint of the loaded secrets in the spec, if the secrets are new or the
// spec has a placeholder for it. It stores the outcome in k.
//
// The result is true if this run or a parallel run may have edited the spec since it was read.
func (p *Project) writeFingerprintToSpec(cluster *spec.Cluster, k *SecretsInfo) (edited bool) {
	text := p.rereadSpec()
	if cluster.Spec.SecretsFingerprint.Set || text == nil {
		return false
	}
	fingerprint := p.loaded.bundle.Fingerprint()
	write := starter.SetFingerprint
	if k.New {
		write = starter.AddFingerprint
	}
	if bytes.Equal(write(text, fingerprint), text) {
		return bytes.Contains(text, []byte(fingerprint))
	}
	k.FilledIn, k.FillInError = editSpec(p.Spec, func(text []byte) ([]byte, error) { return write(text, fingerprint), nil })
	if k.FilledIn || k.FillInError != nil {
		k.Fingerprint = fingerprint
	}
	return k.FillInError == nil
}

// rereadSpec returns the current text of the last spec file, or nil if it is not a regular file.
func (p *Project) rereadSpec() []byte {
	if info, err := os.Stat(p.Spec); err != nil || !info.Mode().IsRegular() || isPiped(p.Spec) {
		return nil
	}
	text, err := os.ReadFile(p.Spec)
	if err != nil { // the spec has disappeared since it was read
		return nil
	}
	return text
}
