package project

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/base/encryption"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/render"
)

// ExposedCredentials is the credentials that the next commit could get by accident. What is already committed is intended.
type ExposedCredentials struct {
	// Unignored are the lines that keep credentials out of git, by the .gitignore that lacks them.
	Unignored map[string][]string
	// Staged are the secrets files and output directories that were added to git, and are in no commit yet.
	Staged []string
}

// FindExposedCredentials is for commands that write no boot configs. It checks the usual places of the secrets file and the output
// directory, and the secret files of the spec. It reports nothing if git does not answer.
func (p *Project) FindExposedCredentials(ctx context.Context, r *generate.Result) (e ExposedCredentials) {
	var all []credentialPath
	for _, credentials := range slices.Concat(p.findUnencryptedSecretsFiles(), p.findDefaultOutputDirs()) {
		if isStoredEncrypted(ctx, filepath.Join(credentials.path, credentials.sampleFile)) {
			continue
		}
		all = append(all, credentials)
		if isStaged(ctx, credentials) {
			e.Staged = append(e.Staged, credentials.path)
		}
	}
	e.Unignored = missingIgnoreLines(ctx, false, append(all, p.findSecretInputFiles(ctx, r)...)...)
	return e
}

// findUnencryptedSecretsFiles reads no pipe, because that gives the secrets only once.
func (p *Project) findUnencryptedSecretsFiles() (all []credentialPath) {
	names := []string{p.SecretsFile()}
	for _, file := range p.SpecFiles() {
		names = append(names, secretsFileForSpec(file))
	}
	for _, file := range resolveUniquePaths(names) {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, _ := decode.ReadFile(file, decode.MaxSize) // a file that cannot be read may be plain
		if _, encrypted := encryption.Detect(text); !encrypted {
			all = append(all, credentialPath{path: file})
		}
	}
	return all
}

// findDefaultOutputDirs returns those that gen render writes by default, here or next to the spec, and that have a boot config.
func (p *Project) findDefaultOutputDirs() (all []credentialPath) {
	for _, dir := range resolveUniquePaths([]string{DefaultOutDir, p.clusterSpecificOutDir(),
		filepath.Join(filepath.Dir(p.Spec), DefaultOutDir)}) {
		if _, err := os.Stat(filepath.Join(dir, outdir.ManifestName)); err != nil {
			continue
		}
		for _, name := range []string{render.UserData, render.IgnitionConfig} {
			configs, _ := fs.Glob(os.DirFS(dir), "nodes/*/"+name) // the pattern is valid
			if len(configs) > 0 {
				all = append(all, credentialPath{dir, configs[0]})
				break
			}
		}
	}
	return all
}

// resolveUniquePaths follows symlinks, of which git stores only where they lead. It returns each path once.
func resolveUniquePaths(names []string) (paths []string) {
	for _, name := range names {
		chain := symlinkChain(name)
		if target := chain[len(chain)-1]; !slices.Contains(paths, target) {
			paths = append(paths, target)
		}
	}
	return paths
}

// isStoredEncrypted reports whether git passes a file through a filter such as git-crypt.
func isStoredEncrypted(ctx context.Context, file string) bool {
	top := findRepositoryRoot(file)
	name, err := filepath.Rel(top, file)
	if top == "" || err != nil {
		return false
	}
	q := &gitFileQuery{name: filepath.ToSlash(name)}
	err = gitRepository{ctx: ctx, top: top}.checkFilters([]*gitFileQuery{q})
	return err == nil && q.excludeReason != ""
}

// isStaged reports whether the index has credentials, and the last commit has nothing at their path.
func isStaged(ctx context.Context, credentials credentialPath) bool {
	top := enclosingRepository(credentials.path)
	if top == "" {
		return false
	}
	listed := func(args ...string) bool {
		names, _ := runGit(ctx, top, "", append([]string{"--literal-pathspecs"}, args...)...) // it fails before the first commit
		return strings.Join(names, "") != ""
	}
	committed := credentials.path
	if credentials.sampleFile != "" { // a repository may commit a .gitignore in that directory
		committed = filepath.Join(credentials.path, outdir.ManifestName)
	}
	return listed("ls-files", "--", filepath.Join(credentials.path, credentials.sampleFile)) && !listed("ls-tree", "HEAD", "--", committed)
}
