package project

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/golden"
)

// privateSpecFiles holds the spec files whose text is redacted in golden files.
type privateSpecFiles struct {
	// reasons maps each private spec file to the reason why it is private.
	reasons map[string]string
	// mustRedactAll is true if private text that cannot be redacted is an error. This is the case if git would commit
	// the golden files, and the text could move to a public spec file. It is false for an entirely private spec,
	// because golden files need its names.
	mustRedactAll bool
}

func (p *Project) findPrivateSpecFiles(ctx context.Context, dir string) privateSpecFiles {
	s := privateSpecFiles{reasons: map[string]string{}}
	if p.PublicSpec {
		return s
	}
	pr := p.privacyClassifier()
	mayHavePublicFile := pr.project == nil
	for _, file := range p.SpecFiles() {
		if why := pr.reasonIfKnownPrivate(file); why != "" {
			s.reasons[file] = why
		} else {
			mayHavePublicFile = true
		}
	}
	s.mustRedactAll = len(s.reasons) > 0 && mayHavePublicFile && wouldGitCommit(ctx, filepath.Join(dir, golden.MachinesFile))
	return s
}

// wouldGitCommit reports whether a file is in a git repository that does not ignore it.
func wouldGitCommit(ctx context.Context, file string) bool {
	file = realPath(file)
	top := findRepositoryRoot(file)
	if top == "" {
		return false
	}
	answers, err := gitRepository{ctx: ctx, top: top}.fileStatuses([]string{file})
	return err != nil || answers[file].excludeReason == ""
}

func (s privateSpecFiles) contains(file string) bool { return s.reasons[file] != "" }

// reportRedactions adds a notice for each private spec file, and reports the fields that cannot be redacted.
func (s privateSpecFiles) reportRedactions(l *generate.Layers, r *generate.Result, problems *problem.List) {
	for _, file := range l.Paths {
		why := s.reasons[file]
		if why == "" {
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
		case s.mustRedactAll:
			problems.Errorf(first, "move these to a file of the spec that you commit, or add -public-spec if the spec has no secret",
				"%s cannot be redacted, so golden files would show a part of this file, although %s", problem.Names(fields), why)
		default:
			problems.Noticef(first, "%s cannot be redacted, so golden files show that part of this file; if the spec has no secret, "+
				"-public-spec shows the rest too", problem.Names(fields))
		}
	}
}

// explainMissingFile extends the error for a missing private spec file with advice on how to review the golden files
// without it.
func (s privateSpecFiles) explainMissingFile(err error) error {
	lacking, is := errors.AsType[*fs.PathError](err)
	if !is || !s.mustRedactAll || !s.contains(lacking.Path) || isPiped(lacking.Path) || s.reasons[lacking.Path] == reasonAmbiguousProject {
		return err
	}
	return fmt.Errorf("%w; a clone does not have this file, because %s. A copy with dummy secrets gives the same golden files: use -spec "+
		"- <COPY instead", err, s.reasons[lacking.Path])
}

// reportUntrackedSpecFiles adds a notice for each spec file that git neither tracks nor ignores, and that the user may
// consider private.
func (p *Project) reportUntrackedSpecFiles(ctx context.Context, r *generate.Result, problems *problem.List) {
	if p.PublicSpec {
		return
	}
	for _, f := range p.SpecLayers().DescribeFiles(r) {
		if p.isPrivateSpec(f.Name) || (f.HasNodes && !f.FirstSecretAt.Known()) {
			continue
		}
		file := realPath(f.Name)
		// before git init, report only the files that define no nodes
		if !isUntrackedAndUnignored(ctx, filepath.Dir(file), file, !f.HasNodes) {
			continue
		}
		if f.HasNodes {
			problems.Noticef(problem.At{}, "git would add %s with the secret in %s: move that into a further -spec that git ignores",
				f.Name, f.FirstSecretAt.Path)
			continue
		}
		problems.Noticef(problem.At{}, "golden files show the contents of %s, which git neither tracks nor ignores: if it is private, "+
			"add it to .gitignore, and regenerate them before you commit", f.Name)
	}
}

// reportLocallyIgnored adds a notice for each file that git ignores in this clone only.
func (pr *privacyClassifier) reportLocallyIgnored(problems *problem.List) {
	if pr.project == nil {
		return
	}
	for _, file := range slices.Sorted(slices.Values(pr.git.locallyIgnored)) {
		problems.Noticef(problem.At{}, "git ignores %s on this computer only: list it in .gitignore too, or other clones miss it", file)
	}
}
