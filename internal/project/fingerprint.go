package project

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"muster/internal/spec"
	"muster/internal/spec/starter"
)

// writeFingerprintToSpec records the fingerprint of the loaded secrets in the spec, if the secrets are new or the
// spec has a placeholder for it. It stores the outcome in k.
//
// Only the default secrets file sets secretsFingerprint, because one spec may serve several disposable clusters.
// New secrets in another location replace the placeholder with a comment. That comment stops a later run without
// -secrets from creating other secrets, or filling in a different fingerprint.
//
// The result is true if this run or a parallel run may have made either edit since the spec was read.
func (p *Project) writeFingerprintToSpec(cluster *spec.Cluster, k *SecretsInfo) (edited bool) {
	usual := filepath.Clean(p.SecretsFile()) == filepath.Clean(p.defaultSecretsFile())
	if cluster.Spec.SecretsFingerprint.Set || (!usual && !k.New) {
		return false
	}
	text := p.rereadSpec()
	if text == nil {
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
	if usual && k.New {
		write = starter.AddFingerprint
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

// checkNoSecretsElsewhere returns an error if a comment in the spec shows that it has secrets in another location. The
// check is skipped if the user has chosen the secrets file explicitly.
func (p *Project) checkNoSecretsElsewhere() error {
	earlier := starter.ReadFingerprintComment(p.rereadSpec())
	if earlier == "" || p.secretsSource() != "" {
		return nil
	}
	return fmt.Errorf("%s is missing, and a comment in %s shows that secrets with the fingerprint %s were created for this spec: "+
		"pass them with -secrets or %s; remove that comment only for a new cluster", p.SecretsFile(), p.Spec, earlier, SecretsEnvVar)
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
