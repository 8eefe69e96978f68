package project

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/secrets"
)

// These texts are in every secrets file and in every manifest, also in one with a merge conflict.
const (
	secretsMarker  = `"SecretsBundle"`
	manifestMarker = `"generator": "muster"`
)

// maxSecretsFileSize is far more than a secrets file has, in bytes. Larger files are not read.
const maxSecretsFileSize = 4096

// CheckRepository finds the secrets files and output directories in the spec's repository by their contents. It adds
// an error for each one that git tracks. It returns the missing lines, by .gitignore file, for the others and for the
// secret files that the spec refers to.
func (p *Project) CheckRepository(ctx context.Context, r *generate.Result, problems *problem.List) map[string][]string {
	top := findRepositoryRoot(realPath(p.defaultSecretsFile()))
	if isPiped(p.Spec) {
		top = findRepositoryRoot(realPath(filepath.Join(p.Dir, DefaultSpec)))
	}
	exposed := p.findSecretInputFiles(ctx, r)
	if top == "" {
		return missingIgnoreLines(ctx, exposed)
	}
	tracked, errTracked := findTrackedCredentials(ctx, top)
	untracked, errUntracked := findUntrackedCredentials(ctx, top)
	if err := cmp.Or(errTracked, errUntracked); err != nil {
		problems.Warnf(problem.At{}, "", "git cannot tell whether it tracks credentials in %s: %v", top, err)
	}
	for _, c := range tracked {
		if !acceptsEntry(r.AcceptedTracked, c.acceptEntry(top)) {
			problems.Errorf(problem.At{}, "", "%v", c.trackedError(top))
		}
	}
	for _, c := range untracked {
		if !acceptsEntry(r.AcceptedTracked, c.acceptEntry(top)) && !isStoredEncrypted(ctx, c.file()) {
			exposed = append(exposed, c)
		}
	}
	return missingIgnoreLines(ctx, exposed)
}

// findTrackedCredentials searches git's index, where a file that git stores encrypted does not match.
func findTrackedCredentials(ctx context.Context, top string) (all []credentialPath, err error) {
	names, err := listGitPaths(ctx, top, "grep", "--cached", "--no-recurse-submodules", "--no-color", "-z", "-l", "-F",
		"-e", secretsMarker, "-e", manifestMarker)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		fields, err := runGit(ctx, top, "", "cat-file", "blob", ":0:"+name)
		if err != nil {
			return nil, err
		}
		if c, found := recognizeCredential(filepath.Join(top, name), []byte(strings.Join(fields, "\x00"))); found {
			all = append(all, c)
		}
	}
	return all, nil
}

func findUntrackedCredentials(ctx context.Context, top string) (all []credentialPath, err error) {
	names, err := listGitPaths(ctx, top, "ls-files", "-z", "--others", "--exclude-standard")
	for _, name := range names {
		file := filepath.Join(top, name)
		info, err := os.Lstat(file)
		if err != nil || !info.Mode().IsRegular() || (info.Size() > maxSecretsFileSize && info.Name() != outdir.ManifestName) {
			continue
		}
		text, _ := os.ReadFile(file) // git cannot add an unreadable file either
		if c, found := recognizeCredential(file, text); found {
			all = append(all, c)
		}
	}
	return all, err
}

// recognizeCredential reports whether a file has secrets, or is the manifest of a project's boot configs. A manifest
// without an origin, as tests and the first release wrote it, does not count.
func recognizeCredential(file string, text []byte) (credentialPath, bool) {
	if filepath.Base(file) != outdir.ManifestName {
		_, err := secrets.Read(bytes.NewReader(text))
		return credentialPath{path: file}, err == nil
	}
	isFromProject := bytes.Contains(text, []byte(manifestMarker)) && bytes.Contains(text, []byte(`"origin": {`))
	return credentialPath{filepath.Dir(file), outdir.ManifestName}, isFromProject
}
