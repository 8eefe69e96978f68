package project

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"muster/internal/rendezvous/backup"
)

// secretsIgnorePattern covers every default secrets file, also after a rename.
const secretsIgnorePattern = "*" + secretsSuffix

// IgnoreEdit describes the lines that were added to a .gitignore file, or that could not be added because of Err.
type IgnoreEdit struct {
	File  string
	Lines []string
	Err   error
}

// IgnoreCredentials adds the secrets files and the backups to the .gitignore next to a new spec.
func IgnoreCredentials(specFile string) IgnoreEdit {
	return appendIgnoreLines(filepath.Join(filepath.Dir(specFile), ".gitignore"), 0o644, secretsIgnorePattern, backupIgnorePattern)
}

// IgnoreBackup makes git ignore a backup that this run has created. A backup is encrypted, so a failure is no error.
func (p *Project) IgnoreBackup(ctx context.Context, path string) {
	p.notifyIgnored(p.ignoreFile(context.WithoutCancel(ctx), realPath(path))) // an interrupted run has created the file too
}

// ignoreFile adds patterns to the .gitignore of a file's repository, and a line for the file if it needs one. Outside of
// a repository, it covers only the spec's directory, which may become one.
func (p *Project) ignoreFile(ctx context.Context, file string, patterns ...string) IgnoreEdit {
	top := findRepositoryRoot(file)
	inRepository := top != ""
	if !inRepository && p.Spec != "" && !isPiped(p.Spec) {
		top = realPath(filepath.Dir(p.Spec))
	}
	switch {
	case !isInsideDir(file, top):
		return IgnoreEdit{}
	case slices.ContainsFunc(patterns, func(pattern string) bool { return matchesSuffixPattern(pattern, file) }):
	case inRepository && !isUntrackedAndUnignored(ctx, top, file, true):
	case backup.IsFileName(filepath.Base(file)): // each of these names has a different timestamp
		patterns = append(patterns, backupIgnorePattern)
	default:
		patterns = append(patterns, credentialPath{path: file}.ignoreLine(top))
	}
	return appendIgnoreLines(filepath.Join(top, ".gitignore"), 0o644, patterns...)
}

func matchesSuffixPattern(pattern, file string) bool {
	return strings.HasSuffix(file, strings.TrimPrefix(pattern, "*"))
}

// appendIgnoreLines adds lines to a .gitignore file. It skips names that the file already mentions, also after a "!".
func appendIgnoreLines(file string, mode fs.FileMode, lines ...string) IgnoreEdit {
	if _, err := os.Readlink(file); err == nil && len(lines) > 0 {
		return IgnoreEdit{file, lines, fmt.Errorf("%s is a symlink, which git does not follow", file)}
	}
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return IgnoreEdit{file, lines, err}
	}
	for line := range strings.Lines(string(old)) {
		mentioned := strings.Trim(line, "!/ \r\n")
		lines = slices.DeleteFunc(lines, func(entry string) bool { return strings.Trim(entry, "/") == mentioned })
	}
	if len(lines) == 0 {
		return IgnoreEdit{File: file}
	}
	text := strings.Join(lines, "\n") + "\n"
	if len(old) > 0 && old[len(old)-1] != '\n' {
		text = "\n" + text
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, mode)
	if err != nil {
		return IgnoreEdit{file, lines, err}
	}
	_, err = f.WriteString(text)
	return IgnoreEdit{file, lines, errors.Join(err, f.Close())}
}

// literalLinePattern matches a line that names a single path, as the lines that gen writes do.
var literalLinePattern = regexp.MustCompile(`^/([^\\*?\[]|\\.)+$`)

var escapePattern = regexp.MustCompile(`\\(.)`)

// ignoresOnlyCredentials reports whether the .gitignore files above file contain only lines like those from gen, and
// do not match file. Such a project works without git installed. top is the outermost directory with a .gitignore.
func ignoresOnlyCredentials(top, file string) bool {
	for dir := filepath.Dir(file); isInsideDir(dir, filepath.Dir(top)); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(dir, ".gitattributes")); err == nil {
			return false
		}
		text, err := os.ReadFile(filepath.Join(dir, ".gitignore"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false
		}
		for line := range strings.Lines(string(text)) {
			line = strings.TrimSpace(line)
			if (line == backupIgnorePattern || line == secretsIgnorePattern) && !matchesSuffixPattern(line, file) {
				continue
			}
			listed := filepath.Join(dir, escapePattern.ReplaceAllString(line, "$1"))
			if !literalLinePattern.MatchString(line) || file == listed || isInsideDir(file, listed) {
				return false
			}
		}
	}
	return true
}
