package project

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/generate"
)

// exposable is a file with credentials, or a folder with such a file inside.
type exposable struct{ path, inside string }

// unignored returns the lines that keep the secrets and the boot configs out of a git repository. It returns none for
// what git ignores, nor for what somebody has added on purpose. Without an answer of git it returns them if first is
// true.
func unignored(ctx context.Context, first bool, all ...exposable) map[string][]string {
	lines := map[string][]string{}
	for _, secret := range all {
		if info, err := os.Stat(secret.path); err != nil || info.Mode()&fs.ModeNamedPipe != 0 { // git adds no pipe
			continue
		}
		full, err := filepath.Abs(secret.path)
		if err != nil {
			continue
		}
		top := repositoryOf(full)
		below, err := filepath.Rel(top, full)
		if top == "" || err != nil || !isExposed(ctx, top, below, secret.inside, first) {
			continue
		}
		line := "/" + gitSpecial.Replace(filepath.ToSlash(below))
		if secret.inside != "" {
			line += "/"
		}
		file := filepath.Join(top, ".gitignore")
		lines[file] = append(lines[file], line)
	}
	return lines
}

// secretFiles returns the files that the spec names as secret, and those of the spec that have secrets and can stay
// out of git. Of a symlink git stores only where it leads.
func (p *Project) secretFiles(ctx context.Context, r *generate.Result) (all []exposable) {
	files := r.SecretFiles(p.Spec)
	if len(p.Bases) > 0 {
		for _, f := range p.Layers().Each(r) {
			if f.Secret.Known() && !f.HasNodes && !isPiped(f.Name) && wouldCommit(ctx, f.Name) {
				files = append(files, f.Name)
			}
		}
	}
	for _, file := range files {
		ways := waysTo(file)
		all = append(all, exposable{path: ways[len(ways)-1]})
	}
	return all
}

// gitSpecial escapes what has a meaning in a line of .gitignore.
var gitSpecial = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, " ", `\ `)

// repositoryOf returns the top folder of the git repository around a file or folder, or "" if there is none. A folder
// that is a repository by itself has none around it, because somebody made it one on purpose.
func repositoryOf(path string) string {
	if _, err := os.Lstat(filepath.Join(path, ".git")); err == nil {
		return ""
	}
	return repositoryAround(path)
}

// repositoryAround returns the top folder of the nearest git repository above a file or folder, or "".
func repositoryAround(path string) string {
	for folder := filepath.Dir(path); ; folder = filepath.Dir(folder) {
		if _, err := os.Lstat(filepath.Join(folder, ".git")); err == nil {
			return folder
		}
		if folder == filepath.Dir(folder) {
			return ""
		}
	}
}

// isExposed reports whether git neither ignores nor tracks a file, or a folder with a file inside. If git does not
// answer, for example because it is not installed, that is unknown, and otherwise is returned.
func isExposed(ctx context.Context, top, path, inside string, otherwise bool) bool {
	question := "./" + filepath.ToSlash(filepath.Join(path, inside)) + "\x00"
	ignored, err := git(ctx, top, question, "check-ignore", "-z", "--stdin")
	if err != nil {
		return otherwise
	}
	tracked, _ := git(ctx, top, "", "--literal-pathspecs", "ls-files", "-z", "--", path)
	return len(ignored) == 0 && strings.Join(tracked, "") == ""
}
