package project

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/diff"
	"muster/internal/inspect/golden"
)

// Golden is the golden files of a spec, compared with those in a folder.
type Golden struct {
	*generate.Result
	Files   golden.Files
	Changes []golden.Change
	// Dangerous is true if a cluster that runs cannot take one of the changes. The problems say which.
	Dangerous bool
	Exposure  Exposure
}

// Golden compares the golden files of the spec with a folder, and warns of changes that a running cluster cannot take. It
// writes nothing, and looks at neither the secrets, the output folder, nor a file that the spec names and git does not get.
func (p *Project) Golden(ctx context.Context, folder string, problems *problem.List) (g Golden, err error) {
	keeper := p.keeper(ctx)
	program := sync.OnceValues(standIn)
	options := golden.Options(func(string) ([]byte, error) { return program() })
	options.Context = ctx
	options.Now = p.Now()
	options.Progress = p.stage("boot configs")
	options.KeptOut = keeper.why
	privacy := p.privacy(ctx, folder)
	if privacy.hidden {
		options.Private = p.Layers().PrivateIn(privacy.isPrivate)
	}
	g.Result, err = p.Layers().Render(options, problems)
	if err != nil {
		return g, privacy.explainLack(err)
	}
	keeper.unanswered = cmp.Or(keeper.unanswered, privacy.unanswered)
	if !problems.Failed() {
		privacy.report(p.Layers(), g.Result, problems)
		p.noteUndecided(ctx, privacy, g.Result, problems)
	}
	keeper.explain(problems)
	if problems.Failed() {
		return g, ErrProblems
	}
	if g.Files, err = golden.Of(g.Result); err != nil {
		return g, err
	}
	changes, err := g.Files.Compare(folder)
	if err != nil {
		return g, err
	}
	if keeper.unanswered != nil && len(changes) > 0 { // golden files that stay as they are give nothing away
		return g, fmt.Errorf("%s differs, and is neither written nor shown, because %w", folder, keeper.unanswered)
	}
	g.Changes = changes
	for _, file := range append(keeper.unshared, privacy.unshared...) {
		problems.Noticef(problem.At{}, "git ignores %s on this computer only: list it in .gitignore too, or other clones miss it", file)
	}
	before := baseline{folder, changes}
	if p.Against != "" {
		before, err = committedBaseline(ctx, g.Files, folder, p.Against, problems)
		if err != nil {
			return g, err
		}
	}
	dangers := g.Files.Dangers(before.changes)
	if len(dangers) > 0 && options.Private != nil && p.isHarmlessUnredacted(options, g.Files, before.changes) {
		dangers = nil
	}
	for _, danger := range dangers {
		g.Dangerous = true
		problems.Warnf(problem.At{}, "", "breaking change compared with %s: %s", before.name, danger)
	}
	was, is := g.Files.Members(before.changes)
	noteFollowUps(was, is, g.Result, problems)
	for _, message := range diff.LikelyMistakes(was, is) {
		problems.Noticef(problem.At{}, "%s", message)
	}
	g.Exposure = p.Exposure(ctx, g.Result)
	return g, p.verdict(problems, nil)
}

// isHarmlessUnredacted is for old golden files that show a file of the spec which is private now. Its placeholders would look like
// a change of the cluster.
func (p *Project) isHarmlessUnredacted(options generate.Options, redacted golden.Files, changes []golden.Change) bool {
	options.Private = nil
	var problems problem.List
	result, err := p.Layers().Render(options, &problems)
	if err != nil || problems.Failed() {
		return false
	}
	shown, err := golden.Of(result)
	return err == nil && len(shown.Dangers(shown.InPlaceOf(redacted, changes))) == 0
}
