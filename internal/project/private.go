package project

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/golden"
)

// privacy says which files of a spec must stay out of the golden files in a folder.
type privacy struct {
	// why has the reason for each file that is piped or kept out of git.
	why map[string]string
	// hidden is true if golden files have placeholders for the texts of these files.
	hidden bool
	// refused is true if a text without a placeholder is an error: git would commit the folder, and the spec has a public file for
	// that text. A spec that is private as a whole can have no golden files without its names.
	refused bool
	// unanswered and unshared are as in keeper.
	unanswered error
	unshared   []string
}

// privacy asks git about the files of the spec, and about the folder of their golden files.
func (p *Project) privacy(ctx context.Context, folder string) privacy {
	pr := privacy{why: map[string]string{}}
	if p.PublicSpec {
		return pr
	}
	list := filepath.Join(folder, golden.Machines)
	ofFolder := newKeeper(ctx, list)
	inItsRepository := func(file string) bool { return ofFolder.top != "" && newKeeper(ctx, file).top == ofFolder.top }
	judge := p.keeper(ctx)
	if slices.ContainsFunc(p.SpecFiles(), inItsRepository) { // a later file may be in a repository of secrets
		judge = newKeeper(ctx, list)
	}
	judge.expect(p.SpecFiles()...)
	for _, file := range p.SpecFiles() {
		if why := judge.why(file); why != "" {
			pr.why[file] = why
		}
	}
	if len(pr.why) > 0 {
		ignored := ofFolder.why(list) != ""
		// A spec that is private as a whole can be reviewed in a folder that stays out of git too.
		staysOut := ignored || (ofFolder.top == "" && newKeeper(ctx, UsualSpec).top != "")
		hasPublicFile := slices.ContainsFunc(p.SpecFiles(), func(file string) bool { return !pr.isPrivate(file) })
		pr.hidden = hasPublicFile || !staysOut
		pr.refused = hasPublicFile && ofFolder.top != "" && !ignored
	}
	pr.unanswered = judge.unanswered
	pr.unshared = judge.unshared
	return pr
}

// specPrivacy is privacy for commands that write no golden files. It asks git only once.
func (p *Project) specPrivacy() privacy {
	if p.knownPrivacy == nil {
		p.knownPrivacy = new(p.privacy(context.Background(), UsualGolden))
	}
	return *p.knownPrivacy
}

// isPrivate is false for a submodule, in which teams share a base as they share profiles.
func (pr privacy) isPrivate(file string) bool {
	return pr.why[file] != "" && pr.why[file] != generate.InSubmodule
}

// report says what the golden files have of each such file.
func (pr privacy) report(l *generate.Layers, r *generate.Result, problems *problem.List) {
	for _, file := range l.Paths {
		why := pr.why[file]
		if why == "" {
			continue
		}
		if !pr.hidden || !pr.isPrivate(file) {
			problems.Noticef(problem.At{}, "golden files show the contents of %s, although %s: read them before you commit them", file, why)
			continue
		}
		problems.Noticef(problem.At{}, "golden files have %s in place of the texts of %s, because %s", redact.Mark, file, why)
		var first problem.At
		var fields []string
		for _, at := range r.Unredacted {
			if origin := l.Origin(at); origin.File == file || origin.File == "" {
				if fields == nil {
					first = at
				}
				fields = append(fields, origin.At.Path)
			}
		}
		switch {
		case fields == nil:
		case pr.refused:
			problems.Errorf(first, "move these to a file of the spec that you commit, or add -public-spec if the spec has no secret",
				"%s cannot be redacted, so golden files would show a part of this file, although %s", problem.Names(fields), why)
		default:
			problems.Noticef(first, "%s cannot be redacted, so golden files show that part of this file; if the spec has no secret, "+
				"-public-spec shows the rest too", problem.Names(fields))
		}
	}
}

// explainLack tells a reviewer how to do without a private file.
func (pr privacy) explainLack(err error) error {
	lacking, is := errors.AsType[*fs.PathError](err)
	if !is || !pr.refused || !pr.isPrivate(lacking.Path) || isPiped(lacking.Path) {
		return err
	}
	return fmt.Errorf("%w; a clone does not have this file, because %s. A copy with dummy secrets gives the same golden files: use -spec "+
		"- <COPY instead", err, pr.why[lacking.Path])
}

// noteUndecided names the files of the spec that may be meant as private, and that git neither tracks nor ignores yet.
func (p *Project) noteUndecided(ctx context.Context, pr privacy, r *generate.Result, problems *problem.List) {
	if p.PublicSpec || pr.unanswered != nil {
		return
	}
	for _, f := range p.Layers().Each(r) {
		if pr.why[f.Name] != "" || (f.HasNodes && !f.Secret.Known()) {
			continue
		}
		ways := waysTo(f.Name)
		file := ways[len(ways)-1]
		if !isExposed(ctx, filepath.Dir(file), filepath.Base(file), "", !f.HasNodes) { // before git init, a further file counts
			continue
		}
		if f.HasNodes {
			problems.Noticef(problem.At{}, "git would add %s with the secret in %s: move that into a further -spec that git ignores",
				f.Name, f.Secret.Path)
			continue
		}
		problems.Noticef(problem.At{}, "golden files show the contents of %s, which git neither tracks nor ignores: if it is private, "+
			"add it to .gitignore, and regenerate them before you commit", f.Name)
	}
}

// isPiped reports whether a name stands for what another program or the shell hands over.
func isPiped(name string) bool {
	if name == StandardInput || IsOpenFile(name) {
		return true
	}
	info, err := os.Stat(name)
	return err == nil && info.Mode()&fs.ModeNamedPipe != 0
}
