package project

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"muster/internal/rendezvous/backup"
)

// IgnoreEdit describes the lines that were added to a .gitignore file, or that could not be added because of Err. gen
// edits the file only when it creates a credential, so that users can still decide to commit one.
type IgnoreEdit struct {
	File  string
	Lines []string
	Err   error
}

// IgnoreCredentials adds the secrets file, the output directory and the backups of a new spec to the .gitignore next
// to the spec.
func IgnoreCredentials(specFile string) IgnoreEdit {
	name := filepath.Base(secretsFileForSpec(specFile))
	lines := []string{"/" + gitignoreEscaper.Replace(name), "/" + DefaultOutDir + "/"}
	// gen uses this directory if DefaultOutDir belongs to another cluster
	if own := (&Project{Spec: filepath.Base(specFile)}).ClusterSpecificOutDir(); own != DefaultOutDir {
		lines = append(lines, "/"+gitignoreEscaper.Replace(own)+"/")
	}
	return appendIgnoreLines(filepath.Join(filepath.Dir(specFile), ".gitignore"), append(lines, backupIgnorePattern))
}

// IgnoreNewFile makes git ignore a backup or a credential that this run has created.
func (p *Project) IgnoreNewFile(ctx context.Context, path string) {
	p.ignoreNew(ctx, credentialPath{path: path})
}

// ignoreNew makes git ignore a file or directory with credentials that this run has created. Outside of a repository,
// it covers only the spec's directory, which may become one. It leaves alone what git tracks or stores encrypted.
func (p *Project) ignoreNew(ctx context.Context, created credentialPath) {
	ctx = context.WithoutCancel(ctx) // an interrupted run has created the file too
	path := realPath(created.path)
	top := enclosingRepository(path)
	inRepository := top != ""
	if !inRepository && p.Spec != "" && !isPiped(p.Spec) {
		top = realPath(filepath.Dir(p.Spec))
	}
	below, err := filepath.Rel(top, path)
	if err != nil || !isInsideDir(path, top) || isRepositoryRoot(path) {
		return
	}
	if inRepository && !isUntrackedAndUnignored(ctx, top, below, created.sampleFile, true) {
		return
	}
	if isStoredEncrypted(ctx, filepath.Join(path, created.sampleFile)) {
		return
	}
	line := ignoreLine(below, created)
	if backup.IsFileName(filepath.Base(path)) { // each of these names has a different timestamp
		line = backupIgnorePattern
	}
	edit := appendIgnoreLines(filepath.Join(top, ".gitignore"), []string{line})
	if p.OnIgnored != nil {
		p.OnIgnored(edit)
	}
}

// appendIgnoreLines adds lines to a .gitignore file. It skips names that the file already mentions, also after a "!".
func appendIgnoreLines(file string, lines []string) IgnoreEdit {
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
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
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
			if line == backupIgnorePattern && !strings.HasSuffix(file, backupIgnorePattern[1:]) {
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
