package project

import (
	"bytes"
	"os"
	"slices"

	"muster/internal/spec"
	"muster/internal/spec/starter"
)

// writeFingerprintToSpec records the fingerprint of the loaded secrets in the spec, if the secrets are new or the
// spec has a placeholder for it. It stores the outcome in k.
//
// The result is true if this run or a parallel run may have edited the spec since it was read.
func (p *Project) writeFingerprintToSpec(cluster *spec.Cluster, k *SecretsInfo) (edited bool) {
	k.SpecFile = p.fingerprintFile()
	text := rereadSpec(k.SpecFile)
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
	k.FilledIn, k.FillInError = editSpec(k.SpecFile, func(text []byte) ([]byte, error) { return write(text, fingerprint), nil })
	if k.FilledIn || k.FillInError != nil {
		k.Fingerprint = fingerprint
	}
	return k.FillInError == nil
}

// fingerprintFile returns the spec file for the fingerprint: the cluster's last public file, because clones need it.
func (p *Project) fingerprintFile() string {
	for _, file := range slices.Backward(p.SpecLayers().ClusterSpecificFiles()) {
		if len(p.Bases) > 0 && !p.isPrivateSpec(file) {
			return file
		}
	}
	return p.Spec
}

// rereadSpec returns the current text of a spec file, or nil if it is not a regular file.
func rereadSpec(file string) []byte {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || isPiped(file) {
		return nil
	}
	text, _ := os.ReadFile(file) // nil if the spec has disappeared since it was read
	return text
}
