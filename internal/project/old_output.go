package project

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/diff"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
)

// privacyForManifest returns what the manifest records of the private inputs of a result, or nil if gen cannot tell.
func (p *Project) privacyForManifest(ctx context.Context, r *generate.Result) *outdir.Privacy {
	inputs := p.classifyInputs(r)
	if p.privacyClassifier().firstErr != nil {
		return nil
	}
	if !inputs.PrivateSpec && !inputs.PrivateFiles {
		return &outdir.Privacy{}
	}
	redacted, _, err := p.RenderRedacted(ctx, r, r.Machines...)
	if err != nil { // nothing is public
		redacted = &generate.Result{}
	}
	return &outdir.Privacy{Inputs: inputs, Files: diff.FindPrivateFiles(r.Tree, redacted.Tree),
		Settings: diff.MachinesWithPrivateSettings(r.Machines, redacted.Machines)}
}

// diffRedactionPolicy is Policy for a comparison with the output folder. It saves the second render if no input is private.
func (p *Project) diffRedactionPolicy(ctx context.Context, preview *generate.Result, old *outdir.Origin) redact.Policy {
	policy := p.RedactionPolicy(ctx, preview)
	if policy.Reveal {
		return policy
	}
	if inputs := p.classifyInputs(preview); !inputs.PrivateSpec && !inputs.PrivateFiles {
		policy.Redacted = nil
	}
	if old != nil {
		policy.Old = old.Privacy
	}
	policy.OldValuesUnknown = p.mayHoldOldPrivateText(preview, old)
	return policy
}

// mayHoldOldPrivateText is for an output folder that does not record what was private, such as one of an earlier release. It reports
// whether that folder may have text of a private spec file that the spec no longer has.
func (p *Project) mayHoldOldPrivateText(now *generate.Result, old *outdir.Origin) bool {
	switch {
	case old == nil: // of the first release, or with a merge conflict
		project := p.privacyClassifier().project
		return p.hasPrivateSpec() || project == nil || project.hasGit
	case old.Privacy != nil || old.SpecFileSHA256 == now.SpecFileSHA256:
		return false
	case len(old.SpecFiles) == 0:
		return p.hasPrivateSpec()
	}
	return slices.ContainsFunc(old.SpecFiles, func(was outdir.SpecFile) bool {
		isAccountedFor := func(is generate.MergedFile) bool {
			return is.SHA256 == *was.SHA256 || (filepath.ToSlash(is.Relative) == *was.Path && !p.isPrivateSpec(is.Name))
		}
		return was.Path == nil || was.SHA256 == nil || !slices.ContainsFunc(p.SpecLayers().MergedFiles(), isAccountedFor)
	})
}

// hidePrivateValues keeps the values of a private spec file out of the plan of gen apply. Machines may still have those of a file that
// the spec has dropped. The result may be nil.
func (p *Project) hidePrivateValues(r *generate.Result) {
	if r == nil || p.Reveal {
		return
	}
	r.Input.HideValues = p.hasPrivateSpec() ||
		slices.ContainsFunc(p.privacyClassifier().records(), func(r inputRecord) bool { return r.PrivateSpec })
}

// hideOldPrivateValues is hidePrivateValues for a comparison with an output folder. It returns the words that messages
// about that comparison
// must not have.
func (p *Project) hideOldPrivateValues(r *generate.Result, dir string, old outdir.Manifest) redact.PrivateWords {
	if len(old.Files) == 0 || p.Reveal {
		return nil
	}
	var recorded *outdir.Privacy
	if old.Origin != nil {
		recorded = old.Origin.Privacy
	}
	unknown := p.mayHoldOldPrivateText(r, old.Origin)
	r.Input.HideValues = unknown || p.hasPrivateSpec() || (recorded != nil && recorded.PrivateSpec)
	if !unknown && (recorded == nil || len(recorded.Files) == 0) {
		return nil
	}
	return diff.OldPrivateWords(dir, old.Files, recorded, r.Tree)
}

// ListPublicFiles is for a boot config in an output folder. It reports whether that folder may have private text, and
// returns the paths on the machine of the files that have no private text.
func ListPublicFiles(bootConfig string) (public []string, hadPrivate bool) {
	dir, manifest, found := findEnclosingOutputDir(bootConfig)
	if !found || manifest.Origin == nil {
		return nil, false
	}
	privacy := manifest.Origin.Privacy
	if privacy == nil { // any of several spec files may have been private
		return nil, len(manifest.Origin.SpecFiles) > 0
	}
	below, _ := generate.InFolder(bootConfig, dir)
	machine, _ := layout.SplitMachineDir(filepath.ToSlash(below)) // "" for a served file
	for _, f := range manifest.Files {
		onMachine, embedded := layout.PathOnMachine(f.Path)
		if _, isPrivate := privacy.Files[f.Path]; embedded && !isPrivate && strings.HasPrefix(f.Path, machine+"/") {
			public = append(public, onMachine)
		}
	}
	return public, privacy.PrivateSpec || privacy.PrivateFiles
}
