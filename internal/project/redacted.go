package project

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/plan"
	"muster/internal/spec"
	"muster/profiles"
)

// RenderRedacted renders the given machines of a Preview again, with the same redactions as golden files. It also
// returns notes that explain how private files were handled.
func (p *Project) RenderRedacted(ctx context.Context, preview *generate.Result, machines ...plan.Machine) (*generate.Result, []string,
	error) {
	var notes []string
	for _, file := range slices.Sorted(maps.Keys(preview.Profiles)) {
		if !profiles.IsPath(file) {
			continue
		}
		if why := p.privacyClassifier().reasonIfMaybePrivate(spec.Beside(p.Spec, file)); why != "" {
			notes = append(notes, fmt.Sprintf("the profile %s cannot be redacted, so it is shown, although %s", file, why))
		}
	}
	keptOut := map[string]string{} // excludes the profiles, because the renderer rejects a private profile
	for _, name := range preview.FilesRead {
		file := spec.Beside(p.Spec, name)
		keptOut[file] = p.privacyClassifier().reasonIfMaybePrivate(file)
	}
	options := generate.Options{Program: p.binaryForPreview, Redacted: true, Only: machines}
	options.KeptOut = func(file string) string { return keptOut[file] }
	if p.hasPrivateSpec() {
		options.Private = p.SpecLayers().PrivateValuePredicate(p.isPrivateSpec)
		notes = append(notes, p.privateSpecNotes()...)
	}
	notes = append(notes, p.referencedFilePrivacyReasons(preview)...)
	var problems problem.List // not printed, because Preview has already reported the spec's problems
	result, err := p.render(ctx, p.secretsForPreview, options, &problems)
	if err != nil {
		return nil, nil, err
	}
	for _, found := range problems.Sorted() {
		if found.Severity == problem.Error {
			return nil, nil, fmt.Errorf("the spec does not render without its secrets, so only -reveal can show it: %s", found.Message)
		}
	}
	var shown []string
	for _, at := range result.Unredacted {
		shown = append(shown, p.SpecLayers().Origin(at).At.Path)
	}
	if len(shown) > 0 {
		notes = append(notes, "cannot redact "+problem.Names(shown)+", so that part of the spec is shown")
	}
	return result, notes, nil
}

func (p *Project) privateSpecNotes() (notes []string) {
	for _, file := range p.SpecFiles() {
		if why := p.specPrivacyReason(file); why != "" {
			notes = append(notes, fmt.Sprintf("the texts of %s are %s unless you add -public-spec, because %s", file, redact.Mark, why))
		}
	}
	return notes
}
