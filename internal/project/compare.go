package project

import (
	"context"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/diff"
	"muster/internal/operate/apply/change"
	"muster/internal/outdir"
)

func (p *Project) predictUnapplied(before, now []diff.Member, result *generate.Result) change.UnappliedChanges {
	return change.PredictUnapplied(before, now, result.Machines, result.Input, p.Hints)
}

func (p *Project) notifySpecRendered(result *generate.Result) {
	if p.OnSpecRendered != nil {
		p.OnSpecRendered(result)
	}
}

// addFollowUpNotices adds a notice for each change that is safe for a running cluster, but requires a manual step.
func (p *Project) addFollowUpNotices(before, now []diff.Member, forecast change.UnappliedChanges, problems *problem.List) {
	for _, line := range append(diff.ScriptBundleWarnings(before, now, p.Hints), forecast.Others...) {
		problems.Noticef(problem.At{}, "%s", line)
	}
}

// diffWithOutput compares the rendered spec with the output directory. The report also lists the changes that gen
// apply would not apply.
func (p *Project) diffWithOutput(ctx context.Context, result *generate.Result) (*diff.Report, error) {
	policy := func(old *outdir.Origin) redact.Policy { return p.diffRedactionPolicy(ctx, result, old) }
	report, err := diff.Of(p.Out, result.Tree, result.Machines, *p.manifestOrigin(result), result.Listing(), policy, p.Hints)
	if err != nil || report.Cause == nil { // nothing differs, or gen did not write the directory
		return report, err
	}
	manifest, err := outdir.Read(p.Out)
	if err != nil {
		return nil, err
	}
	oldWords := p.hideOldPrivateValues(result, p.Out, manifest)
	forecast := p.predictUnapplied(diff.MembersFromDir(p.Out, manifest), diff.MembersFromPlans(result.Machines), result)
	report.SetNotApplied(forecast.Breaking, forecast.Others)
	report.HideWords(oldWords)
	return report, nil
}
