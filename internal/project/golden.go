package project

import (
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

	record *record
}

// Golden compares the golden files of the spec with a folder, and warns of changes that a running cluster cannot take. It
// writes nothing, and reads neither the secrets, the boot configs, nor a private file that the spec names.
func (p *Project) Golden(ctx context.Context, folder string, problems *problem.List) (g Golden, err error) {
	privacy := p.newPrivacy(ctx, folder)
	p.knownPrivacy = privacy
	program := sync.OnceValues(standIn)
	options := golden.Options(func(string) ([]byte, error) { return program() })
	options.Context = ctx
	options.Now = p.Now()
	options.Progress = p.stage("boot configs")
	options.KeptOut = privacy.knownPrivate
	private := p.privateSpec(ctx, folder)
	if len(private.why) > 0 {
		options.Private = p.Layers().PrivateIn(private.has)
	}
	g.Result, err = p.Layers().Render(options, problems)
	if err != nil {
		return g, private.explainLack(err)
	}
	if !problems.Failed() {
		private.report(p.Layers(), g.Result, problems)
		p.noteUndecided(ctx, g.Result, problems)
	}
	privacy.explain(problems)
	if problems.Failed() {
		return g, ErrProblems
	}
	p.noteCluster(g.Result)
	if g.Files, err = golden.Of(g.Result); err != nil {
		return g, err
	}
	changes, err := g.Files.Compare(folder)
	if err != nil {
		return g, err
	}
	privacy.acceptWithoutRecord(g.Files, changes)
	g.record = p.goldenRecord(g.Result, folder)     // it asks about every input again
	if privacy.unknown != nil && len(changes) > 0 { // golden files that stay as they are give nothing away
		return g, fmt.Errorf("%s differs, and is neither written nor shown, because %w", folder, privacy.unknown)
	}
	g.Changes = changes
	privacy.noteUnshared(problems)
	before := baseline{folder, changes}
	if p.Against != "" {
		before, err = committedBaseline(ctx, g.Files, folder, p.Against, problems)
		if err != nil {
			return g, err
		}
	}
	was, is := g.Files.Members(before.changes)
	forecast := p.foresee(was, is, g.Result)
	dangers := append(g.Files.Dangers(before.changes, p.Hints), forecast.Breaking...)
	if len(dangers) > 0 && options.Private != nil && p.isHarmlessUnredacted(options, g.Files, before.changes) {
		dangers = nil
	}
	for _, danger := range dangers {
		g.Dangerous = true
		problems.Warnf(problem.At{}, "", "breaking change compared with %s: %s", before.name, danger)
	}
	p.noteFollowUps(was, is, forecast, problems)
	for _, message := range diff.LikelyMistakes(was, is, p.Hints) {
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
	if err != nil {
		return false
	}
	changes = shown.InPlaceOf(redacted, changes)
	was, is := shown.Members(changes)
	return len(shown.Dangers(changes, p.Hints)) == 0 && len(p.foresee(was, is, result).Breaking) == 0
}
