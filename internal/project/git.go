package project

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/generate"
)

// credentialPath is a file with credentials, or a folder with such a file inside.
type credentialPath struct{ path, sampleFile string }

// missingIgnoreLines returns the lines that keep the secrets and the boot configs out of a git repository. It returns none for
// what git ignores, nor for what somebody has added on purpose. Without an answer of git it returns them if first is
// true.
func missingIgnoreLines(ctx context.Context, first bool, all ...credentialPath) map[string][]string {
	lines := map[string][]string{}
	for _, secret := range all {
		if info, err := os.Stat(secret.path); err != nil || info.Mode()&fs.ModeNamedPipe != 0 { // git adds no pipe
			continue
		}
		full, err := filepath.Abs(secret.path)
		if err != nil {
			continue
		}
		top := enclosingRepository(full)
		below, err := filepath.Rel(top, full)
		if top == "" || err != nil || !isUntrackedAndUnignored(ctx, top, below, secret.sampleFile, first) {
			continue
		}
		line := "/" + gitignoreEscaper.Replace(filepath.ToSlash(below))
		if secret.sampleFile != "" {
			line += "/"
		}
		file := filepath.Join(top, ".gitignore")
		lines[file] = append(lines[file], line)
	}
	return lines
}

// findSecretInputFiles returns the files that the spec names as secret, and those of the spec that have secrets and can stay
// out of git. Of a symlink git stores only where it leads.
func (p *Project) findSecretInputFiles(ctx context.Context, r *generate.Result) (all []credentialPath) {
	files := r.SecretFiles(p.Spec)
	if len(p.Bases) > 0 {
		for _, f := range p.SpecLayers().DescribeFiles(r) {
			if f.Secret.Known() && !f.HasNodes && !isPiped(f.Name) && wouldGitCommit(ctx, f.Name) {
				files = append(files, f.Name)
			}
		}
	}
	for _, file := range files {
		chain := symlinkChain(file)
		all = append(all, credentialPath{path: chain[len(chain)-1]})
	}
	return all
}

// gitignoreEscaper escapes what has a meaning in a line of .gitignore.
var gitignoreEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, " ", `\ `)

// enclosingRepository returns the top folder of the git repository around a file or folder, or "" if there is none. A folder
// that is a repository by itself has none around it, because somebody made it one on purpose.
func enclosingRepository(path string) string {
	if _, err := os.Lstat(filepath.Join(path, ".git")); err == nil {
		return ""
	}
	return findRepositoryRoot(path)
}

// findRepositoryRoot returns the top folder of the nearest git repository above a file or folder, or "".
func findRepositoryRoot(path string) string {
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".git")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// isUntrackedAndUnignored reports whether git neither ignores nor tracks a file, or a folder with a file inside. If git does not
// answer, for example because it is not installed, that is unknown, and otherwise is returned.
func isUntrackedAndUnignored(ctx context.Context, top, path, inside string, otherwise bool) bool {
	question := "./" + filepath.ToSlash(filepath.Join(path, inside)) + "\x00"
	ignored, err := runGit(ctx, top, question, "check-ignore", "-z", "--stdin")
	if err != nil {
		return otherwise
	}
	tracked, _ := runGit(ctx, top, "", "--literal-pathspecs", "ls-files", "-z", "--", path)
	return len(ignored) == 0 && strings.Join(tracked, "") == ""
}
