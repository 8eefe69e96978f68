package project

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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

// gitSpecial escapes what has a meaning in a line of .gitignore.
var gitSpecial = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`, " ", `\ `)

// repositoryOf returns the top folder of the git repository around a file or folder, or "" if there is none. A folder
// that is a repository by itself has none around it, because somebody made it one on purpose.
func repositoryOf(path string) string {
	if _, err := os.Lstat(filepath.Join(path, ".git")); err == nil {
		return ""
	}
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
	git := func(args ...string) ([]byte, error) {
		return exec.CommandContext(ctx, "git", append([]string{"-C", top}, args...)...).Output()
	}
	_, err := git("check-ignore", "--quiet", "--", filepath.Join(path, inside))
	if exit, answered := errors.AsType[*exec.ExitError](err); err != nil && (!answered || exit.ExitCode() != 1) {
		return otherwise
	}
	tracked, _ := git("--literal-pathspecs", "ls-files", "--", path)
	return err != nil && len(tracked) == 0
}
