package project

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/generate"
)

// credentialPath is a file or directory that contains credentials. For a directory, sampleFile is the relative path of
// one such file.
type credentialPath struct{ path, sampleFile string }

// file returns the credential's file, or the sample file of a directory.
func (c credentialPath) file() string { return filepath.Join(c.path, c.sampleFile) }

// ignoreLine returns the line for the .gitignore in top.
func (c credentialPath) ignoreLine(top string) string {
	line := "/" + gitignoreEscaper.Replace(pathInRepository(top, c.path))
	if c.sampleFile != "" {
		return line + "/"
	}
	return line
}

// pathInRepository returns the name by which git knows a file. Both arguments are absolute paths without symlinks.
func pathInRepository(top, file string) string {
	name, _ := filepath.Rel(top, file) // cannot fail for two absolute paths
	return filepath.ToSlash(name)
}

// missingIgnoreLines returns the lines that would keep the given credentials out of git, keyed by .gitignore file. It
// skips paths that git already ignores or tracks.
func missingIgnoreLines(ctx context.Context, all []credentialPath) map[string][]string {
	lines := map[string][]string{}
	for _, c := range all {
		if info, err := os.Stat(c.path); err != nil || info.Mode()&fs.ModeNamedPipe != 0 { // git never adds a named pipe
			continue
		}
		top := findRepositoryRoot(c.file())
		if top != "" && isUntrackedAndUnignored(ctx, top, c.file(), false) {
			file := filepath.Join(top, ".gitignore")
			lines[file] = append(lines[file], c.ignoreLine(top))
		}
	}
	return lines
}

// findSecretInputFiles returns the secret files that the spec refers to, and the spec files that contain secrets and
// need not be committed. It resolves symlinks, because git stores a symlink without the contents of its target.
func (p *Project) findSecretInputFiles(ctx context.Context, r *generate.Result) (all []credentialPath) {
	files := r.SecretFiles(p.Spec)
	if len(p.Bases) > 0 {
		for _, f := range p.SpecLayers().DescribeFiles(r) {
			if f.FirstSecretAt.Known() && !f.HasNodes && !isPiped(f.Name) && wouldGitCommit(ctx, f.Name) {
				files = append(files, f.Name)
			}
		}
	}
	for _, file := range files {
		all = append(all, credentialPath{path: realPath(file)})
	}
	return all
}

// gitignoreEscaper escapes the characters that are special in a .gitignore pattern.
var gitignoreEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, " ", `\ `)

func isRepositoryRoot(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, ".git"))
	return err == nil
}

// findRepositoryRoot returns the root of the nearest git repository above path, or "" if there is none.
func findRepositoryRoot(path string) string {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if isRepositoryRoot(dir) {
			return dir
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// findUnignored returns the first file that no ignore rule of git, run in dir, covers, or "". The files need not exist.
func findUnignored(ctx context.Context, dir string, files ...string) (string, error) {
	var names []string
	for _, file := range files {
		names = append(names, "./"+pathInRepository(dir, file))
	}
	ignored, err := runGit(ctx, dir, strings.Join(names, "\x00")+"\x00", "check-ignore", "--no-index", "-z", "--stdin")
	for i, name := range names {
		if i >= len(ignored) || ignored[i] != name { // git keeps the order
			return files[i], err
		}
	}
	return "", err
}

// isUntrackedAndUnignored reports whether git, run in dir, neither tracks nor ignores a file. If git fails, for example
// because it is not installed, the function returns fallback.
func isUntrackedAndUnignored(ctx context.Context, dir, file string, fallback bool) bool {
	unignored, err := findUnignored(ctx, dir, file)
	if err != nil {
		return fallback
	}
	tracked, _ := listGitPaths(ctx, dir, "--literal-pathspecs", "ls-files", "-z", "--", file)
	return unignored != "" && len(tracked) == 0
}

// isStoredEncrypted reports whether git passes a file through a filter such as git-crypt.
func isStoredEncrypted(ctx context.Context, file string) bool {
	top := findRepositoryRoot(file)
	q := &gitFileQuery{name: pathInRepository(top, file)}
	err := gitRepository{ctx: ctx, top: top}.checkFilters([]*gitFileQuery{q})
	return err == nil && q.excludeReason != ""
}

// listGitPaths runs a git command that prints NUL-terminated paths.
func listGitPaths(ctx context.Context, dir string, args ...string) ([]string, error) {
	paths, err := runGit(ctx, dir, "", args...)
	return slices.DeleteFunc(paths, func(path string) bool { return path == "" }), err
}
