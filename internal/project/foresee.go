package project

import (
	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/diff"
	"muster/internal/inspect/golden"
	"muster/internal/operate/apply/change"
	"muster/internal/outdir"
)

// notApplied returns the changes since an output folder was written that gen apply would only report.
func notApplied(folder string, manifest outdir.Manifest, result *generate.Result) []string {
	return change.Foresee(diff.Written(folder, manifest), diff.Planned(result.Machines), result.Machines, result.Input)
}

// compare is diff.Of with what gen apply would only report.
func (p *Project) compare(result *generate.Result) (*diff.Report, error) {
	report, err := diff.Of(p.Out, result.Tree, result.Machines, *p.origin(result), result.Listing())
	if err != nil || report.Cause == nil { // nothing differs, or gen has not written the folder
		return report, err
	}
	manifest, err := outdir.Read(p.Out)
	if err != nil {
		return nil, err
	}
	report.NotApplied = notApplied(p.Out, manifest, result)
	return report, nil
}

// noteNotApplied names the changes of the golden files that gen apply would only report.
func (g Golden) noteNotApplied(changes []golden.Change, problems *problem.List) {
	before, now := g.Files.Members(changes)
	for _, line := range change.Foresee(before, now, g.Machines, g.Input) {
		problems.Noticef(problem.At{}, "%s", line)
	}
}
