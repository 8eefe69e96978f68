package project

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"muster/internal/base/shell"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/spec"
)

// keepSecretsOutOfGit makes git ignore a secrets file or another credential, which need not exist yet. It fails if git
// would still stage the file. accepted has the spec's entries for tracked files.
func (p *Project) keepSecretsOutOfGit(ctx context.Context, file string, accepted []spec.Value[string]) error {
	if isPiped(file) {
		return nil
	}
	c := credentialPath{path: realPath(file)}
	ignore := func() IgnoreEdit {
		edit := p.ignoreFile(ctx, c.path, secretsIgnorePattern)
		if edit.Err == nil {
			p.notifyIgnored(edit)
		}
		return edit
	}
	return p.keepOutOfGit(ctx, c, []string{c.path}, accepted, ignore)
}

// keepOutputOutOfGit is like keepSecretsOutOfGit for the output directory, which must exist. The directory gets its own
// .gitignore, so that it stays ignored when it is renamed or copied.
func (p *Project) keepOutputOutOfGit(ctx context.Context, r *generate.Result) error {
	c := credentialPath{realPath(p.Out), outdir.ManifestName}
	files := []string{c.file()}
	for _, f := range r.Tree {
		files = append(files, filepath.Join(c.path, f.Path))
	}
	ignore := func() IgnoreEdit { return appendIgnoreLines(filepath.Join(c.path, ".gitignore"), 0o600, "*") }
	return p.keepOutOfGit(ctx, c, files, r.AcceptedTracked, ignore)
}

// keepOutOfGit calls ignore, and then asks git whether that has worked for each of the credential's files.
func (p *Project) keepOutOfGit(ctx context.Context, c credentialPath, files []string, accepted []spec.Value[string],
	ignore func() IgnoreEdit) error {
	top := findRepositoryRoot(c.file())
	if top == "" {
		ignore() // for a later git init; a failure exposes nothing yet
		return nil
	}
	if acceptsEntry(accepted, c.acceptEntry(top)) {
		return nil
	}
	tracked, err := listGitPaths(ctx, top, "--literal-pathspecs", "ls-files", "-z", "--", c.path)
	if err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("git cannot tell whether it would stage %s: %w\nMake git work in %s, or choose a path "+
			"outside of it", c.path, err, top))
	}
	if i := slices.IndexFunc(tracked, func(name string) bool { return slices.Contains(files, filepath.Join(top, name)) }); i >= 0 {
		if isStoredEncrypted(ctx, filepath.Join(top, tracked[i])) {
			return nil
		}
		return c.trackedError(top)
	}
	edit := ignore()
	exposed, err := findUnignored(ctx, top, files...)
	switch {
	case ctx.Err() != nil, exposed == "":
		return ctx.Err()
	case edit.Err != nil:
		return fmt.Errorf("git would stage %s, and gen cannot edit .gitignore (%w): make %s a writable file, or add %s to "+
			".git/info/exclude", c.path, edit.Err, edit.File, c.ignoreLine(top))
	case err != nil:
		return fmt.Errorf("git cannot confirm that it ignores %s: %w", c.path, err)
	}
	return fmt.Errorf("git would stage %s, because a rule with ! exempts it: remove that rule, which git check-ignore -v %s prints. "+
		"To commit credentials on purpose, add %s to check.accept", c.path, shell.QuoteIfNeeded(exposed), c.acceptEntry(top))
}

// acceptEntry returns the entry of check.accept that lets git track the credential.
func (c credentialPath) acceptEntry(top string) string {
	return spec.TrackedEntryPrefix + pathInRepository(top, c.file())
}

func (c credentialPath) trackedError(top string) error {
	name := pathInRepository(top, c.path)
	return fmt.Errorf("git tracks %s, which has a cluster's credentials. If they were pushed, "+
		"rotate them (docs/operate/rotate-secrets.md). "+
		"To commit them on purpose, add %s to check.accept. Otherwise run: git -C %s rm -r -q -f --cached -- %s", name,
		c.acceptEntry(top), shell.QuoteIfNeeded(top), shell.QuoteIfNeeded(name))
}

func (p *Project) notifyIgnored(edit IgnoreEdit) {
	if p.OnIgnored != nil {
		p.OnIgnored(edit)
	}
}
