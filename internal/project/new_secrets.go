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
)

// SecretsInfo describes the secrets of a project, and has nothing secret.
type SecretsInfo struct {
	Fingerprint string
	// InSpec is true if the spec has the fingerprint.
	InSpec bool
	// FilledIn is true if the fingerprint was written into the spec just now. FillInError is why that has failed.
	FilledIn    bool
	FillInError error
	// EarlierFingerprint is the fingerprint of other secrets that were made for this spec before. Nothing is filled in then.
	EarlierFingerprint string
	// New is true if the secrets were made and stored just now, so this is a new cluster.
	New bool
	// SimilarFiles are files that may have been meant in place of new secrets.
	SimilarFiles []string
	// Unignored are the lines that keep credentials out of git, by the .gitignore that lacks them.
	Unignored map[string][]string
}

// EnsureSecrets makes the secrets if there are none, and fills in their fingerprint if the spec asks for it. Spec may
// be empty if the secrets are named. Errors in the spec's fields count only if secrets would be made, because they may
// hide a fingerprint. The problems are to be shown only with ErrProblems.
func (p *Project) EnsureSecrets(ctx context.Context, problems *problem.List) (k SecretsInfo, read *generate.Result, err error) {
	if err := p.checkInputNames(); err != nil {
		return k, nil, err
	}
	bundle, err := p.loadSecrets(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return k, nil, err
	}
	cluster := &spec.Cluster{}
	if p.Spec != "" || len(p.Bases) > 0 {
		if read, err = p.SpecLayers().ReadSpec(problems); err != nil {
			return k, nil, err
		}
		cluster = read.Cluster
	}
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
	if k, err = p.storeNewSecrets(bundle, cluster); err != nil {
		return k, read, err
	}
	p.writeFingerprintToSpec(cluster, &k)
	all := []credentialPath{{path: p.SecretsFile()}}
	if read != nil {
		all = append(all, p.findSecretInputFiles(ctx, read)...)
	}
	k.Unignored = missingIgnoreLines(ctx, true, all...)
	return k, read, nil
}

// newSecrets returns a bundle that is in no file yet. It refuses if the output folder would be refused later, would
// hold the bundle, or has boot configs that were made with another bundle.
func (p *Project) newSecrets() (*secrets.Bundle, error) {
	if p.secretsSource() == "" && IsFileDescriptorPath(p.Spec) {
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

// storeNewSecrets stores a new bundle, unless the spec names other secrets. It never replaces a file: new credentials would give
// the boot configs to another cluster, and no running machine would talk to it.
func (p *Project) storeNewSecrets(bundle *secrets.Bundle, cluster *spec.Cluster) (SecretsInfo, error) {
	if err := p.requireSecrets(cluster); err != nil {
		return SecretsInfo{}, err
	}
	if err := p.checkNoEarlierSecrets(cluster); err != nil {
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

// checkNoEarlierSecrets is for a last file that changes a cluster which has secrets, and keeps its name. With new secrets no
// command would see that the two belong together. People who name the secrets have chosen.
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

// findSimilarSecretsFiles returns the files that the user may have meant: the spec's usual secrets, an encrypted copy such as
// cluster.secrets.age or cluster.sops.secrets, and secrets whose name differs by a typing mistake.
func (p *Project) findSimilarSecretsFiles() (files []string) {
	if _, err := os.Stat(p.defaultSecretsFile()); err == nil && p.Spec != "" {
		files = append(files, filepath.Clean(p.defaultSecretsFile()))
	}
	dir, name := filepath.Split(p.SecretsFile())
	stem, _, _ := strings.Cut(name, ".")
	entries, _ := os.ReadDir(filepath.Clean(dir)) // a folder may be closed to listing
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
