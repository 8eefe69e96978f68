package project

import (
	"fmt"
	"os"

	"muster/internal/base/shell"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// UsesSecretsEnvVar reports whether SecretsEnvVar names the secrets, which the command line does not show.
func (p *Project) UsesSecretsEnvVar() bool { return p.secretsSource() == SecretsEnvVar }

// checkUnambiguousSecrets refuses the secrets of the environment if others are next to the spec, and no fingerprint says which
// are meant. The shell may still have the variable of another cluster.
func (p *Project) checkUnambiguousSecrets(cluster *spec.Cluster) error {
	if !p.UsesSecretsEnvVar() || p.Spec == "" || cluster.Spec.SecretsFingerprint.Set || p.loaded == nil || p.loaded.bundle == nil {
		return nil
	}
	usual := p.defaultSecretsFile()
	own := readFingerprint(usual)
	if own == "" || own == p.loaded.bundle.Fingerprint() {
		return nil
	}
	return fmt.Errorf("%s points to %s, and %s next to the spec has the secrets of another cluster: choose with -secrets %s or -secrets "+
		"%s; with that flag, gen secrets prints a secretsFingerprint for the spec, which makes the choice "+
		"permanent", SecretsEnvVar, p.SecretsDisplayName(), usual, shell.QuoteIfNeeded(p.SecretsFile()), shell.QuoteIfNeeded(usual))
}

// readFingerprint returns "" for what is no file with secrets, such as an encrypted copy. The mode does not matter, because
// these secrets are not used.
func readFingerprint(file string) string {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() { // a pipe would block
		return ""
	}
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	bundle, err := secrets.Read(f)
	if err != nil {
		return ""
	}
	return bundle.Fingerprint()
}
