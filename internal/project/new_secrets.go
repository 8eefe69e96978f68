package project

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/secrets"
	"muster/internal/spec"
	"muster/internal/spec/starter"
)

// SecretsInfo describes a project's secrets for messages. It contains nothing secret.
type SecretsInfo struct {
	Fingerprint string
	// SpecFile is the file of the spec that should have the fingerprint.
	SpecFile string
	// InSpec is true if the spec already contains the fingerprint.
	InSpec bool
	// FilledIn is true if this run wrote the fingerprint into the spec. FillInError is set if that write failed.
	FilledIn    bool
	FillInError error
	// New is true if this run created and stored the secrets, which means a new cluster.
	New bool
	// SimilarFiles are existing secrets files that the user may have meant to use instead of creating new secrets.
	SimilarFiles []string
	// Unignored maps each .gitignore file to the missing lines that would keep credentials out of git.
	Unignored map[string][]string
}

// EnsureSecrets creates the secrets if they do not exist, and writes their fingerprint into the spec.
// p.Spec may be empty if the secrets file is given explicitly.
//
// Invalid fields in the spec are fatal only if secrets would be created, because they may hide an existing
// fingerprint. The caller should print the problems only if the error is ErrProblems.
func (p *Project) EnsureSecrets(ctx context.Context, problems *problem.List) (k SecretsInfo, read *generate.Result, err error) {
	if err := p.checkInputNames(); err != nil {
		return k, nil, err
	}
	bundle, err := p.loadSecrets(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return k, nil, err
	}
	read = &generate.Result{Cluster: &spec.Cluster{}}
	if p.Spec != "" || len(p.Bases) > 0 {
		if read, err = p.SpecLayers().ReadSpec(problems); err != nil {
			return k, nil, err
		}
	}
	cluster := read.Cluster
	if generate.HasFileLevelError(problems) {
		return k, read, ErrProblems
	}
	if bundle != nil {
		if err := p.checkFingerprint(cluster); err != nil {
			return k, read, err
		}
		k = SecretsInfo{Fingerprint: bundle.Fingerprint(), InSpec: cluster.Spec.SecretsFingerprint.Set}
		if !problems.Failed() {
			p.writeFingerprintToSpec(cluster, &k)
		}
		return k, read, nil
	}
	if problems.Failed() {
		return k, read, ErrProblems
	}
	if bundle, err = p.newSecrets(); err != nil {
		return k, read, err
	}
	if k, err = p.storeNewSecrets(ctx, bundle, read); err != nil {
		return k, read, err
	}
	p.writeFingerprintToSpec(cluster, &k)
	if p.Spec != "" {
		k.Unignored = missingIgnoreLines(ctx, p.findSecretInputFiles(ctx, read))
	}
	return k, read, nil
}

// newSecrets generates secrets without storing them. It fails if the output directory is unusable, would contain the
// secrets file, or holds boot configs from other secrets.
func (p *Project) newSecrets() (*secrets.Bundle, error) {
	if p.hasNoPlaceForSecrets() {
		return nil, fmt.Errorf("the secrets file cannot be kept next to %s: name a file with -secrets", p.Spec)
	}
	if p.Out == "" {
		return secrets.New(rand.Reader, p.Now())
	}
	if p.isSpecInOutputDir() {
		return nil, p.specInOutputError()
	}
	if _, inside := generate.InFolder(p.SecretsFile(), p.Out); inside {
		return nil, fmt.Errorf("the secrets file cannot be kept in %s, which is for boot configs: name a file elsewhere with -secrets",
			p.Out)
	}
	switch _, err := outdir.Read(p.Out); {
	case err == nil:
		return nil, p.missingSecretsError()
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	return secrets.New(rand.Reader, p.Now())
}

// storeNewSecrets writes new secrets to the secrets file, unless the spec has the fingerprint of other secrets. It
// never replaces a file, because running machines would reject boot configs with new credentials.
func (p *Project) storeNewSecrets(ctx context.Context, bundle *secrets.Bundle, r *generate.Result) (SecretsInfo, error) {
	if err := p.requireSecrets(r.Cluster); err != nil {
		return SecretsInfo{}, err
	}
	if err := p.checkNoEarlierSecrets(r.Cluster); err != nil {
		return SecretsInfo{}, err
	}
	for _, file := range p.SpecLayers().ClusterSpecificFiles() {
		if earlier := starter.CommentedFingerprint(rereadSpec(file)); earlier != "" {
			return SecretsInfo{}, fmt.Errorf("%s %w, and %s has the secretsFingerprint %s in a comment: uncomment it, and pass those "+
				"secrets with -secrets; remove that line only for a new cluster", p.SecretsFile(), ErrSecretsMissing, file, earlier)
		}
	}
	if err := p.keepSecretsOutOfGit(ctx, p.SecretsFile(), r.AcceptedTracked); err != nil {
		return SecretsInfo{}, err
	}
	similar := p.findSimilarSecretsFiles()
	err := bundle.Create(p.SecretsFile())
	if errors.Is(err, fs.ErrExist) {
		return SecretsInfo{}, fmt.Errorf("another run has just created %s: run this command again", p.SecretsFile())
	}
	if err != nil {
		return SecretsInfo{}, err
	}
	p.loaded = &loadedSecrets{bundle: bundle}
	return SecretsInfo{Fingerprint: bundle.Fingerprint(), New: true, SimilarFiles: similar}, nil
}

// checkNoEarlierSecrets returns an error if an earlier spec file for the same cluster name already has a secrets file.
// With new secrets, no command would notice that both specs describe one cluster. The check is skipped if the user has
// chosen the secrets file explicitly.
func (p *Project) checkNoEarlierSecrets(cluster *spec.Cluster) error {
	if p.secretsSource() != "" {
		return nil
	}
	for _, file := range p.SpecLayers().ClusterSpecificFiles() {
		existing := secretsFileForSpec(file)
		if _, err := os.Lstat(existing); err == nil && file != p.Spec {
			return fmt.Errorf("the cluster %s has its secrets in %s, and %s would get other ones under the same name: add -secrets "+
				"%[2]s; for a separate cluster, give %[3]s another metadata.name", cluster.Metadata.Name.V, existing, p.Spec)
		}
	}
	return nil
}

// findSimilarSecretsFiles returns the files that the user may have meant: the spec's default secrets file, an
// encrypted copy such as cluster.secrets.age or cluster.sops.secrets, and secrets files whose name differs by a typo.
func (p *Project) findSimilarSecretsFiles() (files []string) {
	if _, err := os.Stat(p.defaultSecretsFile()); err == nil && p.Spec != "" {
		files = append(files, filepath.Clean(p.defaultSecretsFile()))
	}
	dir, name := filepath.Split(p.SecretsFile())
	stem, _, _ := strings.Cut(name, ".")
	entries, _ := os.ReadDir(filepath.Clean(dir)) // listing the directory may not be permitted
	for _, e := range entries {
		other, file := e.Name(), filepath.Join(dir, e.Name())
		otherStem, ending, _ := strings.Cut(other, ".")
		if strings.Contains(ending, "secrets") && !slices.Contains(files, file) &&
			(otherStem == stem || problem.Nearest(stem, []string{otherStem}) != "") {
			files = append(files, file)
		}
	}
	return files
}
