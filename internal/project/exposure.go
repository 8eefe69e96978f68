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

// Exposure is the credentials that the next commit could get by accident. What is already committed is intended.
type Exposure struct {
	// Unignored are the lines that keep credentials out of git, by the .gitignore that lacks them.
	Unignored map[string][]string
	// Staged are the secrets files and output directories that were added to git, and are in no commit yet.
	Staged []string
}

// Exposure is for commands that write no boot configs. It checks the usual places of the secrets file and the output
// directory, and the secret files of the spec. It reports nothing if git does not answer.
func (p *Project) Exposure(ctx context.Context, r *generate.Result) (e Exposure) {
	var all []exposable
	for _, credentials := range slices.Concat(p.plainSecretsFiles(), p.outputDirectories()) {
		if isStoredEncrypted(ctx, filepath.Join(credentials.path, credentials.inside)) {
			continue
		}
		all = append(all, credentials)
		if isStaged(ctx, credentials) {
			e.Staged = append(e.Staged, credentials.path)
		}
	}
	e.Unignored = unignored(ctx, false, append(all, p.secretFiles(ctx, r)...)...)
	return e
}

// plainSecretsFiles reads no pipe, because that gives the secrets only once.
func (p *Project) plainSecretsFiles() (all []exposable) {
	names := []string{p.SecretsFile()}
	for _, file := range p.SpecFiles() {
		names = append(names, secretsNextTo(file))
	}
	for _, file := range targetsOf(names) {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, _ := decode.ReadFile(file, decode.MaxSize) // a file that cannot be read may be plain
		if _, encrypted := encryption.Of(text); !encrypted {
			all = append(all, exposable{path: file})
		}
	}
	return all
}

// outputDirectories returns those that gen render writes by default, here or next to the spec, and that have a boot config.
func (p *Project) outputDirectories() (all []exposable) {
	for _, folder := range targetsOf([]string{UsualOut, p.ownOut(), filepath.Join(filepath.Dir(p.Spec), UsualOut)}) {
		if _, err := os.Stat(filepath.Join(folder, outdir.ManifestName)); err != nil {
			continue
		}
		for _, name := range []string{render.UserData, render.IgnitionConfig} {
			configs, _ := fs.Glob(os.DirFS(folder), "nodes/*/"+name) // the pattern is valid
			if len(configs) > 0 {
				all = append(all, exposable{folder, configs[0]})
				break
			}
		}
	}
	return all
}

// targetsOf follows symlinks, of which git stores only where they lead. It returns each path once.
func targetsOf(names []string) (paths []string) {
	for _, name := range names {
		ways := waysTo(name)
		if target := ways[len(ways)-1]; !slices.Contains(paths, target) {
			paths = append(paths, target)
		}
	}
	return paths
}

// isStoredEncrypted reports whether git passes a file through a filter such as git-crypt.
func isStoredEncrypted(ctx context.Context, file string) bool {
	top := repositoryAround(file)
	name, err := filepath.Rel(top, file)
	if top == "" || err != nil {
		return false
	}
	q := &query{name: filepath.ToSlash(name)}
	err = repository{ctx: ctx, top: top}.askFilters([]*query{q})
	return err == nil && q.why != ""
}

// isStaged reports whether the index has credentials, and the last commit has nothing at their path.
func isStaged(ctx context.Context, credentials exposable) bool {
	top := repositoryOf(credentials.path)
	if top == "" {
		return false
	}
	listed := func(args ...string) bool {
		names, _ := git(ctx, top, "", append([]string{"--literal-pathspecs"}, args...)...) // it fails before the first commit
		return strings.Join(names, "") != ""
	}
	committed := credentials.path
	if credentials.inside != "" { // a repository may commit a .gitignore in that directory
		committed = filepath.Join(credentials.path, outdir.ManifestName)
	}
	return listed("ls-files", "--", filepath.Join(credentials.path, credentials.inside)) && !listed("ls-tree", "HEAD", "--", committed)
}
