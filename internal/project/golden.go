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

// GoldenComparison holds the golden files of a spec, and their differences from the stored golden files.
type GoldenComparison struct {
	*generate.Result
	Files   golden.Files
	Changes []golden.Change
	// HasBreakingChange is true if a change cannot be applied to a running cluster. The problem list has the details.
	HasBreakingChange bool
	Exposure          ExposedCredentials

	record *inputRecord
}

// CompareGolden compares the spec's golden files with those in dir, and warns about breaking changes. It writes
// nothing. It does not read the secrets, the boot configs, or private files that the spec refers to.
func (p *Project) CompareGolden(ctx context.Context, dir string, problems *problem.List) (g GoldenComparison, err error) {
	privacy := p.newPrivacyClassifier(ctx, dir)
	p.cachedPrivacy = privacy
	program := sync.OnceValues(placeholderBinary)
	options := golden.GenerateOptions(func(string) ([]byte, error) { return program() })
	options.Context = ctx
	options.Now = p.Now()
	options.Progress = p.progressFunc("boot configs")
	options.KeptOut = privacy.reasonIfKnownPrivate
	private := p.findPrivateSpecFiles(ctx, dir)
	if len(private.reasons) > 0 {
		options.Private = p.SpecLayers().PrivateValuePredicate(private.contains)
	}
	g.Result, err = p.SpecLayers().Render(options, problems)
	if err != nil {
		return g, private.explainMissingFile(err)
	}
	if !problems.Failed() {
		private.reportRedactions(p.SpecLayers(), g.Result, problems)
		p.reportUntrackedSpecFiles(ctx, g.Result, problems)
	}
	privacy.reportFirstError(problems)
	if problems.Failed() {
		return g, ErrProblems
	}
	p.notifySpecRendered(g.Result)
	if g.Files, err = golden.FromResult(g.Result); err != nil {
		return g, err
	}
	changes, err := g.Files.Compare(dir)
	if err != nil {
		return g, err
	}
	privacy.acceptWithoutRecord(g.Files, changes)
	g.record = p.newGoldenRecord(g.Result, dir)      // this classifies every input again
	if privacy.firstErr != nil && len(changes) > 0 { // unchanged golden files cannot leak anything
		return g, fmt.Errorf("%s differs, and is neither written nor shown, because %w", dir, privacy.firstErr)
	}
	g.Changes = changes
	privacy.reportLocallyIgnored(problems)
	before := goldenBaseline{dir, changes}
	if p.Against != "" {
		before, err = loadCommittedBaseline(ctx, g.Files, dir, p.Against, problems)
		if err != nil {
			return g, err
		}
	}
	was, is := g.Files.OldAndNewMembers(before.changes)
	forecast := p.predictUnapplied(was, is, g.Result)
	dangers := append(g.Files.BreakingChanges(before.changes, p.Hints), forecast.Breaking...)
	if len(dangers) > 0 && options.Private != nil && p.isHarmlessWithoutRedaction(options, g.Files, before.changes) {
		dangers = nil
	}
	for _, danger := range dangers {
		g.HasBreakingChange = true
		problems.Warnf(problem.At{}, "", "breaking change compared with %s: %s", before.name, danger)
	}
	p.addFollowUpNotices(was, is, forecast, problems)
	for _, message := range diff.FindLikelyMistakes(was, is, p.Hints) {
		problems.Noticef(problem.At{}, "%s", message)
	}
	g.Exposure = p.FindExposedCredentials(ctx, g.Result)
	return g, p.failOnProblems(problems, nil)
}

// isHarmlessWithoutRedaction reports whether the breaking changes disappear when the spec is rendered without
// redaction. This happens if a spec file has become private since the old golden files were written: its placeholders
// look like changes to the cluster.
func (p *Project) isHarmlessWithoutRedaction(options generate.Options, redacted golden.Files, changes []golden.Change) bool {
	options.Private = nil
	var problems problem.List
	result, err := p.SpecLayers().Render(options, &problems)
	if err != nil || problems.Failed() {
		return false
	}
	shown, err := golden.FromResult(result)
	if err != nil {
		return false
	}
	changes = shown.RebaseChanges(redacted, changes)
	was, is := shown.OldAndNewMembers(changes)
	return len(shown.BreakingChanges(changes, p.Hints)) == 0 && len(p.predictUnapplied(was, is, result).Breaking) == 0
}
