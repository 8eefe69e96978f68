package project

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/diff"
	"muster/internal/inspect/golden"
	"muster/internal/plan"
)

// GoldenComparison holds the golden files of a spec, and their differences from the stored golden files.
type GoldenComparison struct {
	*generate.Result
	Files   golden.Files
	Changes []golden.Change
	// HasBreakingChange is true if the spec does not accept a breaking change. The problem list has the details.
	HasBreakingChange bool
	// Summary has the changes since Project.Against. It is nil without that commit, or if nothing could be compared.
	Summary *diff.Report
	// Unignored maps each .gitignore file to the missing lines that would keep credentials out of git.
	Unignored map[string][]string

	record *inputRecord
	// hidesOldText is true if an input of the stored golden files is no longer public.
	hidesOldText bool
}

// Diff returns a change of the golden files in dir as a unified diff, without old text that may be private.
func (g GoldenComparison) Diff(c golden.Change, dir string) string {
	if g.hidesOldText {
		return c.MaskedDiff(dir)
	}
	return c.Diff(dir)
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
	options.OnFilesListed = privacy.prefetch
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
	if stored, found := readGoldenRecord(dir); found && len(changes) > 0 {
		g.hidesOldText = !privacy.areStillPublic(stored.PublicInputs, g.record == nil || g.record.HasPrivate())
	}
	privacy.reportLocallyIgnored(problems)
	baseline := goldenBaseline{name: dir, changes: changes}
	if p.Against != "" {
		baseline, err = loadCommittedBaseline(ctx, g.Files, dir, p.Against, problems)
		if err != nil {
			return g, err
		}
	}
	p.reviewGolden(&g, baseline, options, problems)
	g.Unignored = p.CheckRepository(ctx, g.Result, problems)
	return g, p.failOnProblems(problems, nil)
}

// reviewGolden reports what the changes since the baseline mean for a running cluster.
func (p *Project) reviewGolden(g *GoldenComparison, baseline goldenBaseline, options generate.Options, problems *problem.List) {
	machines := g.Files.CompareMachines(baseline.changes)
	forecast := p.predict(machines.MemberChanges, g.Result)
	breaking := append(machines.BreakingChanges(p.Hints), forecast.Breaking...)
	if len(breaking) > 0 && options.Private != nil && p.isHarmlessWithoutRedaction(options, g.Files, baseline.changes) {
		breaking = nil
	}
	used := map[string]bool{}
	report := func(c plan.BreakingChange, severity problem.Severity) {
		judged := p.checkAccepted(g.Result, c, g.entryFor(c, baseline))
		judged.report(baseline.name, severity, problems)
		used[judged.entry] = true
		g.HasBreakingChange = g.HasBreakingChange || !judged.isAccepted
	}
	if baseline.mismatch != nil { // an error, because a check that could not be made has not passed
		report(*baseline.mismatch, problem.Error)
	}
	for _, c := range breaking {
		report(c, problem.Warning)
	}
	p.addFollowUpNotices(machines.Before, machines.Now, forecast, problems)
	for _, message := range diff.FindLikelyMistakes(machines.Before, machines.Now, p.Hints) {
		problems.Noticef(problem.At{}, "%s", message)
	}
	if p.Against == "" {
		return
	}
	for _, entry := range g.AcceptedChanges {
		if !used[entry.V] {
			problems.Noticef(entry.At, "%s accepts no change since %s: remove it once its change has reached the cluster",
				entry.V, p.Against)
		}
	}
	g.Summary = machines.Summary(p.SpecLayers().PrivateValues(g.Result), p.Hints)
	if g.Summary != nil {
		g.Summary.SetForecast(nil, nil, forecast.Disruptions)
	}
}

// entryFor returns the entry for check.accept. It reveals nothing, because it has only text from golden files. If that
// text does not identify the change, the entry is valid only for this baseline.
func (g GoldenComparison) entryFor(c plan.BreakingChange, baseline goldenBaseline) string {
	given := consent{cluster: g.Cluster, change: c}
	switch {
	case c.Setting == "", c.Setting == settingNoGoldenFiles: // nothing was compared, so any further edit could be a breaking change
		given.oldFiles = g.Files.OldDigest(baseline.changes)
		given.newFiles = g.Files.OldDigest(nil)
	case strings.Contains(c.Setting+c.Machines+c.Was+c.Is, redact.Mark): // the placeholder stands for other values in a later baseline
		given.oldFiles = g.Files.OldDigest(baseline.changes)
	}
	return given.publicEntry()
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
	machines := shown.CompareMachines(shown.RebaseChanges(redacted, changes))
	return len(machines.BreakingChanges(p.Hints)) == 0 && len(p.predict(machines.MemberChanges, result).Breaking) == 0
}
