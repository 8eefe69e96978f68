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
	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/outdir"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// SecretsEnvVar is the environment variable with the path of the secrets file.
const SecretsEnvVar = "MUSTER_SECRETS"

const secretsSuffix = ".secrets"

// ErrSecretsMissing means that a cluster has secrets, and that this run did not find them. Its text follows the name of
// the file.
var ErrSecretsMissing = errors.New("is missing")

// SecretsFile returns the source of the secrets: the path of a file or pipe, or StandardInput.
func (p *Project) SecretsFile() string {
	return cmp.Or(p.Secrets, p.SecretsFromEnv, p.defaultSecretsFile())
}

func (p *Project) defaultSecretsFile() string {
	if p.Spec == StandardInput {
		return filepath.Join(p.Dir, secretsFileForSpec(p.Spec))
	}
	return secretsFileForSpec(p.Spec)
}

// secretsFileForSpec returns the default secrets file of a spec file: NAME.secrets for NAME.yaml. For standard input
// it returns cluster.secrets.
func secretsFileForSpec(file string) string {
	if file == StandardInput {
		file = DefaultSpec
	}
	for _, suffix := range []string{".yaml", ".yml"} {
		if name, found := strings.CutSuffix(file, suffix); found {
			return name + secretsSuffix
		}
	}
	return file + secretsSuffix
}

// SecretsDisplayName returns the name of the secrets file for use in messages.
func (p *Project) SecretsDisplayName() string {
	if isStandardInput(p.SecretsFile()) {
		return "standard input"
	}
	if p.hasNoPlaceForSecrets() {
		return "the secrets file"
	}
	return p.SecretsFile()
}

// hasNoPlaceForSecrets reports whether no secrets are named, and the spec is a pipe, which has no file next to it.
func (p *Project) hasNoPlaceForSecrets() bool {
	return p.secretsSource() == "" && IsFileDescriptorPath(p.Spec)
}

// errNoPlaceForSecrets counts as a missing file, so that commands that can work without secrets do.
var errNoPlaceForSecrets = fmt.Errorf("%w next to a spec from a pipe: name it with -secrets or %s", fs.ErrNotExist, SecretsEnvVar)

func isStandardInput(name string) bool {
	return name == StandardInput || name == "/dev/stdin" || name == "/dev/fd/0" || name == "/proc/self/fd/0"
}

// IsFileDescriptorPath reports whether name refers to an open file descriptor of this process, as with a shell's <(…).
// Nothing can be written next to such a path, and the path is meaningless to another process.
func IsFileDescriptorPath(name string) bool {
	return name == "/dev/stdin" || strings.HasPrefix(name, "/dev/fd/") || strings.HasPrefix(name, "/proc/")
}

// checkInputNames rejects invalid file names for the spec and the secrets. Call it before any message quotes these
// names, because the user may have passed the secrets themselves as a name.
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

// secretsSource returns the flag or environment variable that selected the secrets file, or "" for the default file.
func (p *Project) secretsSource() string {
	switch {
	case p.Secrets != "":
		return "-secrets"
	case p.SecretsFromEnv != "":
		return SecretsEnvVar
	}
	return ""
}

// loadedSecrets caches the result of reading the secrets.
type loadedSecrets struct {
	bundle *secrets.Bundle
	err    error
}

// loadSecrets reads and caches the secrets, because a pipe can be read only once. The error wraps fs.ErrNotExist only
// if nothing exists at the path, not even a broken symlink. Reading from a pipe may block until ctx is canceled.
func (p *Project) loadSecrets(ctx context.Context) (*secrets.Bundle, error) {
	if p.loaded == nil && p.hasNoPlaceForSecrets() {
		p.loaded = &loadedSecrets{err: errNoPlaceForSecrets}
	}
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
	if _, err := os.Readlink(file); err == nil { // a broken symlink, for example to a disk that is not mounted
		return nil, fmt.Errorf("%s %w", file, errBrokenSymlink)
	}
	return nil, err
}

// readSecretsFromStdin does not check the file's owner or mode, because a user who redirects a file has chosen to
// trust it.
func readSecretsFromStdin(stdin *os.File) (*secrets.Bundle, error) {
	if terminal.Is(stdin) {
		return nil, errors.New("the secrets on standard input: it is neither a pipe nor a file: " +
			"use COMMAND | gen -secrets -, or gen -secrets - <FILE")
	}
	bundle, err := secrets.Read(stdin)
	if err != nil {
		return nil, fmt.Errorf("the secrets on standard input: %w", err)
	}
	return bundle, nil
}

// LoadClusterSecrets returns the secrets of an existing cluster. It never creates secrets, and fails if they do not
// match the spec's fingerprint.
func (p *Project) LoadClusterSecrets(cluster *spec.Cluster) (*secrets.Bundle, error) {
	bundle, err := p.loadExistingSecrets(context.Background())
	if errors.Is(err, fs.ErrNotExist) {
		if advice := p.adviseOnSecretsNearby(cluster.Spec.SecretsFingerprint.V); advice != "" {
			return nil, fmt.Errorf("%w; %s", err, advice)
		}
	}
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

// checkFingerprint returns an error if the loaded secrets do not match the spec's secretsFingerprint.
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
	// a run without -secrets may have created the default file by mistake, and recorded its fingerprint
	if usual := p.defaultSecretsFile(); readFingerprint(usual) == want.V {
		advice = fmt.Sprintf("That is the fingerprint of %s: use that file. Only if it was created by mistake, and the machines booted "+
			"with %s, put %s in that line, and move %[1]s and its boot configs away", usual, p.SecretsDisplayName(), have)
	}
	return fmt.Errorf("%s has the secrets of another cluster: their fingerprint is %s, and %s names %s. %s", p.SecretsDisplayName(), have,
		p.fingerprintPosition(cluster), want.V, advice)
}

// requireSecrets returns an error if the spec has a fingerprint, which shows that the cluster has secrets. Call it
// only after the secrets have failed to load.
func (p *Project) requireSecrets(cluster *spec.Cluster) error {
	if !cluster.Spec.SecretsFingerprint.Set {
		return nil
	}
	if !errors.Is(p.loaded.err, fs.ErrNotExist) {
		return p.loaded.err
	}
	advice := cmp.Or(p.adviseOnSecretsNearby(cluster.Spec.SecretsFingerprint.V),
		"restore them, or pass them with -secrets or "+SecretsEnvVar+"; remove that line only for a new cluster")
	return fmt.Errorf("%s %w, and %s shows that this cluster has secrets: %s", p.SecretsDisplayName(), ErrSecretsMissing,
		p.fingerprintPosition(cluster), advice)
}

// adviseOnSecretsNearby returns the fix for a spec that was renamed or copied, or "" if no secrets file in its directory
// or in the working directory has its fingerprint.
func (p *Project) adviseOnSecretsNearby(fingerprint string) string {
	var files []string
	for _, dir := range []string{filepath.Dir(p.Spec), p.Dir} {
		found, _ := filepath.Glob(filepath.Join(globEscaper.Replace(dir), secretsIgnorePattern)) // cannot fail: the pattern is valid
		files = append(files, found...)
	}
	i := slices.IndexFunc(files, func(file string) bool { return readFingerprint(file) == fingerprint })
	if i < 0 || fingerprint == "" {
		return ""
	}
	file := shell.QuoteIfNeeded(files[i])
	if p.secretsSource() != "" || isPiped(p.Spec) {
		return "the spec's secrets are in " + file + ", so pass -secrets " + file
	}
	for _, suffix := range []string{".yaml", ".yml"} {
		owner := strings.TrimSuffix(files[i], secretsSuffix) + suffix
		if _, err := os.Stat(owner); err == nil {
			return fmt.Sprintf("the fingerprint is that of %s. If %s is a copy for a new cluster, remove its secretsFingerprint, and "+
				"give it its own metadata.name. For the same cluster, add -secrets %s", owner, p.Spec, file)
		}
	}
	return fmt.Sprintf("the spec's secrets are in %s. If you have renamed the spec, rename them too:\n  mv %[1]s %s", file,
		shell.QuoteIfNeeded(p.SecretsFile()))
}

func (p *Project) fingerprintPosition(cluster *spec.Cluster) string {
	origin := p.SpecLayers().Origin(cluster.Spec.SecretsFingerprint.At)
	return fmt.Sprintf("spec.secretsFingerprint (%s:%d)", origin.File, origin.At.Line)
}

// loadOptionalSecrets is like loadSecrets, for a run that can create the secrets or work without them. A missing file
// is still fatal if SecretsEnvVar selected it.
func (p *Project) loadOptionalSecrets(ctx context.Context) (*secrets.Bundle, error) {
	bundle, err := p.loadSecrets(ctx)
	if errors.Is(err, fs.ErrNotExist) && p.secretsSource() == SecretsEnvVar {
		return nil, fmt.Errorf("%s points to %s, which does not exist: correct the path, or create the secrets of a new cluster with %s",
			SecretsEnvVar, p.SecretsFile(), p.Hints.Command("secrets"))
	}
	return bundle, err
}

// secretsForCheck returns the project's secrets, or the public test secrets if the file is missing or unreadable. The
// test secrets are enough to validate the boot configs.
func (p *Project) secretsForCheck(ctx context.Context) (*secrets.Bundle, error) {
	bundle, err := p.loadOptionalSecrets(ctx)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errBrokenSymlink) {
		return secrets.Test(), nil
	}
	return bundle, err
}

// secretsForPreview returns the secrets for a comparison with the output directory. It falls back to the public test
// secrets only if the directory has no boot configs. Otherwise every credential would appear to have changed.
func (p *Project) secretsForPreview(ctx context.Context) (*secrets.Bundle, error) {
	bundle, err := p.loadOptionalSecrets(ctx)
	if !errors.Is(err, fs.ErrNotExist) {
		return bundle, err
	}
	if _, err := outdir.Read(p.Out); err == nil { // the comparison reports an unreadable manifest later
		return nil, p.missingSecretsError()
	}
	return secrets.Test(), nil
}

// lacksSecrets reports whether this run has tried and failed to load the secrets.
func (p *Project) lacksSecrets() bool { return p.loaded != nil && p.loaded.bundle == nil }

// missingSecretsError returns the error for an output directory that has boot configs, while their secrets file is
// missing.
func (p *Project) missingSecretsError() error {
	advice := cmp.Or(p.adviseOnSecretsNearby(p.SpecLayers().SecretsFingerprint()),
		"restore it, or pass it with -secrets; for a new cluster choose another -out, or move "+p.Out+" elsewhere")
	return fmt.Errorf("%s %w, and the boot configs in %s were rendered with a secrets file: %s", p.SecretsDisplayName(), ErrSecretsMissing,
		p.Out, advice)
}
