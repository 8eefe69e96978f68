package project

import (
	"fmt"
	"os"

	"muster/internal/base/shell"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// UsesSecretsEnvVar reports whether SecretsEnvVar selects the secrets file. In that case the file is not visible on
// the command line.
func (p *Project) UsesSecretsEnvVar() bool { return p.secretsSource() == SecretsEnvVar }

// checkUnambiguousSecrets returns an error if SecretsEnvVar and the default secrets file hold different secrets, and
// the spec has no fingerprint to choose between them. The variable may be left over from work on another cluster.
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

// readFingerprint returns the fingerprint of a secrets file, or "" for any other file, such as an encrypted copy. It
// does not check the file's mode, because the secrets are not used.
func readFingerprint(file string) string {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() { // reading a pipe would block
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
