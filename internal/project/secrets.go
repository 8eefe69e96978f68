package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/panics"
	"muster/internal/base/terminal"
	"muster/internal/outdir"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// SecretsEnvVar is the environment variable that names the file of the secrets.
const SecretsEnvVar = "MUSTER_SECRETS"

// SecretsFile returns where the secrets are read: a file, a pipe or StandardInput.
func (p *Project) SecretsFile() string {
	return cmp.Or(p.Secrets, p.SecretsFromEnv, p.defaultSecretsFile())
}

func (p *Project) defaultSecretsFile() string {
	if p.Spec == StandardInput {
		return filepath.Join(p.Dir, secretsFileForSpec(p.Spec))
	}
	return secretsFileForSpec(p.Spec)
}

// secretsFileForSpec names the usual secrets of a spec's file. For standard input they are next to where cluster.yaml would be.
func secretsFileForSpec(file string) string {
	if file == StandardInput {
		file = DefaultSpec
	}
	for _, suffix := range []string{".yaml", ".yml"} {
		if name, found := strings.CutSuffix(file, suffix); found {
			return name + ".secrets"
		}
	}
	return file + ".secrets"
}

// SecretsDisplayName is what messages call the secrets.
func (p *Project) SecretsDisplayName() string {
	if isStandardInput(p.SecretsFile()) {
		return "standard input"
	}
	return p.SecretsFile()
}

func isStandardInput(name string) bool {
	return name == StandardInput || name == "/dev/stdin" || name == "/dev/fd/0" || name == "/proc/self/fd/0"
}

// IsFileDescriptorPath reports whether a name is a file that this process has open, such as a shell's <(…). Nothing can be
// written next to it, and the name means nothing to another process.
func IsFileDescriptorPath(name string) bool {
	return name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/") || strings.HasPrefix(name, "/proc/")
}

// checkInputNames refuses names of spec and secrets that cannot work. It comes before any message has these names.
func (p *Project) checkInputNames() error {
	switch {
	case secrets.IsBundle(p.SecretsFile()):
		return UsageError(fmt.Sprintf(`%s takes the name of a file, and got the secrets themselves: pipe them in, as in `+
			`printenv VARIABLE | gen -secrets -`, p.secretsSource()))
	case slices.ContainsFunc(p.SpecFiles(), isStandardInput) && isStandardInput(p.SecretsFile()):
		return UsageError("the spec and the secrets cannot both come from standard input: use a file for one, or -secrets <(COMMAND)")
	}
	return nil
}

// secretsSource returns what has named the secrets, or "" if they are the usual ones.
func (p *Project) secretsSource() string {
	switch {
	case p.Secrets != "":
		return "-secrets"
	case p.SecretsFromEnv != "":
		return SecretsEnvVar
	}
	return ""
}

// loadedSecrets is the outcome of reading the secrets.
type loadedSecrets struct {
	bundle *secrets.Bundle
	err    error
}

// loadSecrets reads the secrets once, because a pipe gives them only once. The error wraps fs.ErrNotExist only if nothing has
// their name. A pipe may keep it waiting until ctx ends.
func (p *Project) loadSecrets(ctx context.Context) (*secrets.Bundle, error) {
	if p.loaded == nil {
		file, done := p.SecretsFile(), make(chan loadedSecrets, 1)
		go func() {
			defer panics.Catch()
			bundle, err := readSecrets(file, p.Stdin)
			done <- loadedSecrets{bundle, err}
		}()
		select {
		case outcome := <-done:
			p.loaded = &outcome
		case <-ctx.Done():
			p.loaded = &loadedSecrets{err: ctx.Err()}
		}
	}
	return p.loaded.bundle, p.loaded.err
}

var errBrokenSymlink = errors.New("is a broken symlink: restore its target; for a new cluster, pass the file itself with -secrets")

func readSecrets(file string, stdin *os.File) (*secrets.Bundle, error) {
	if isStandardInput(file) {
		return readSecretsFromStdin(stdin)
	}
	bundle, err := secrets.Load(file)
	if !errors.Is(err, fs.ErrNotExist) {
		return bundle, err
	}
	if IsFileDescriptorPath(file) {
		return nil, fmt.Errorf("%s is not open; sudo, for one, closes such files: pipe the secrets into -secrets - instead", file)
	}
	if _, err := os.Readlink(file); err == nil { // for example to a disk that is not mounted
		return nil, fmt.Errorf("%s %w", file, errBrokenSymlink)
	}
	return nil, err
}

// readSecretsFromStdin asks for no owner and mode: whoever redirects a file has chosen to trust it.
func readSecretsFromStdin(stdin *os.File) (bundle *secrets.Bundle, err error) {
	if terminal.Is(stdin) {
		err = errors.New("it is neither a pipe nor a file: use COMMAND | gen -secrets -, or gen -secrets - <FILE")
	} else if bundle, err = secrets.Read(stdin); err == nil {
		return bundle, nil
	}
	if _, statErr := os.Stat(StandardInput); statErr == nil { // earlier releases took the dash for the name of a file
		err = fmt.Errorf("%w; for a file named - use -secrets ./-", err)
	}
	return nil, fmt.Errorf("the secrets on standard input: %w", err)
}

// LoadClusterSecrets returns the secrets of a cluster that exists. It never makes any, and refuses others than the spec names.
func (p *Project) LoadClusterSecrets(cluster *spec.Cluster) (*secrets.Bundle, error) {
	bundle, err := p.loadExistingSecrets(context.Background())
	if err != nil {
		return nil, err
	}
	if err := p.checkFingerprint(cluster); err != nil {
		return nil, err
	}
	return bundle, nil
}

func (p *Project) loadExistingSecrets(ctx context.Context) (*secrets.Bundle, error) {
	if err := p.checkInputNames(); err != nil {
		return nil, err
	}
	bundle, err := p.loadSecrets(ctx)
	if err != nil {
		return nil, fmt.Errorf("the secrets file that the cluster was created with is needed: %w", err)
	}
	return bundle, nil
}

// checkFingerprint refuses secrets that were read and are not those that the spec names.
func (p *Project) checkFingerprint(cluster *spec.Cluster) error {
	if err := p.checkUnambiguousSecrets(cluster); err != nil {
		return err
	}
	want := cluster.Spec.SecretsFingerprint
	if !want.Set || p.loaded == nil || p.loaded.bundle == nil || p.loaded.bundle.Fingerprint() == want.V {
		return nil
	}
	have := p.loaded.bundle.Fingerprint()
	advice := fmt.Sprintf("Name this cluster's own with -secrets or %s; only for a new cluster remove that line.\n"+
		"If the secrets were rotated, this file is retired or the spec is outdated: get the current secrets file and spec", SecretsEnvVar)
	// A run without -secrets may have made them, and filled the line in.
	if usual := p.defaultSecretsFile(); readFingerprint(usual) == want.V {
		advice = fmt.Sprintf("That is the fingerprint of %s: use that file. Only if it was created by mistake, and the machines booted "+
			"with %s, put %s in that line, and move %[1]s and its boot configs away", usual, p.SecretsDisplayName(), have)
	}
	return fmt.Errorf("%s has the secrets of another cluster: their fingerprint is %s, and %s names %s. %s", p.SecretsDisplayName(), have,
		p.fingerprintPosition(cluster), want.V, advice)
}

// requireSecrets is for secrets that could not be read. It returns an error if the spec says that they exist.
func (p *Project) requireSecrets(cluster *spec.Cluster) error {
	if !cluster.Spec.SecretsFingerprint.Set {
		return nil
	}
	if !errors.Is(p.loaded.err, fs.ErrNotExist) {
		return p.loaded.err
	}
	return fmt.Errorf("%s is missing, and %s shows that this cluster has secrets: restore them, or pass them with -secrets or %s; remove "+
		"that line only for a new cluster", p.SecretsFile(), p.fingerprintPosition(cluster), SecretsEnvVar)
}

func (p *Project) fingerprintPosition(cluster *spec.Cluster) string {
	origin := p.SpecLayers().Origin(cluster.Spec.SecretsFingerprint.At)
	return fmt.Sprintf("spec.secretsFingerprint (%s:%d)", origin.File, origin.At.Line)
}

// loadOptionalSecrets is load for a run that may do without the secrets, or make them. The environment names only those that
// exist.
func (p *Project) loadOptionalSecrets(ctx context.Context) (*secrets.Bundle, error) {
	bundle, err := p.loadSecrets(ctx)
	if errors.Is(err, fs.ErrNotExist) && p.secretsSource() == SecretsEnvVar {
		return nil, fmt.Errorf("%s points to %s, which does not exist: correct the path, or create the secrets of a new cluster with %s",
			SecretsEnvVar, p.SecretsFile(), p.Hints.Command("secrets"))
	}
	return bundle, err
}

// secretsForCheck returns the public bundle if this user can read no other. It is enough to check the form of boot
// configs.
func (p *Project) secretsForCheck(ctx context.Context) (*secrets.Bundle, error) {
	bundle, err := p.loadOptionalSecrets(ctx)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errBrokenSymlink) {
		return secrets.Test(), nil
	}
	return bundle, err
}

// secretsForPreview is for a look at the output folder. With a bundle other than that of its boot configs, every
// credential would seem to change.
func (p *Project) secretsForPreview(ctx context.Context) (*secrets.Bundle, error) {
	bundle, err := p.loadOptionalSecrets(ctx)
	if !errors.Is(err, fs.ErrNotExist) {
		return bundle, err
	}
	if _, err := outdir.Read(p.Out); err == nil { // the comparison reports a manifest that cannot be read
		return nil, p.missingSecretsError()
	}
	return secrets.Test(), nil
}

// lacksSecrets reports whether a run has done without the stored secrets.
func (p *Project) lacksSecrets() bool { return p.loaded != nil && p.loaded.bundle == nil }

// missingSecretsError is the error if boot configs exist and their bundle does not.
func (p *Project) missingSecretsError() error {
	return fmt.Errorf("%s is missing, and the boot configs in %s were rendered with a secrets file: restore it, or pass it with -secrets; "+
		"for a new cluster choose another -out, or move %s elsewhere", p.SecretsFile(), p.Out, p.Out)
}
