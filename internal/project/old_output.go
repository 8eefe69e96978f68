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

// privacyForManifest returns the manifest's record of which output came from private inputs. It returns nil if gen
// cannot determine which inputs are private.
func (p *Project) privacyForManifest(ctx context.Context, r *generate.Result) *outdir.Privacy {
	inputs := p.classifyInputs(r)
	if p.privacyClassifier().firstErr != nil {
		return nil
	}
	if !inputs.PrivateSpec && !inputs.PrivateFiles {
		return &outdir.Privacy{}
	}
	redacted, _, err := p.RenderRedacted(ctx, r, r.Machines...)
	if err != nil { // treat everything as private
		redacted = &generate.Result{}
	}
	return &outdir.Privacy{Inputs: inputs, Files: diff.FindPrivateFiles(r.Tree, redacted.Tree),
		Settings: diff.MachinesWithPrivateSettings(r.Machines, redacted.Machines)}
}

// diffRedactionPolicy is like RedactionPolicy, for a comparison with the output directory. It skips the second render
// if no input is private.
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

// mayHoldOldPrivateText reports whether the output directory may contain private text that the spec no longer has.
// This applies only to a directory whose manifest has no privacy record, such as one from an earlier release.
func (p *Project) mayHoldOldPrivateText(now *generate.Result, old *outdir.Origin) bool {
	switch {
	case old == nil: // the manifest is from the first release, or has a merge conflict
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

// hidePrivateValues hides values in the plan of gen apply if a spec file is private, or was private in an earlier run.
// Machines may still have values from a file that the spec no longer includes. r may be nil.
func (p *Project) hidePrivateValues(r *generate.Result) {
	if r == nil || p.Reveal {
		return
	}
	r.Input.HideValues = p.hasPrivateSpec() ||
		slices.ContainsFunc(p.privacyClassifier().records(), func(r inputRecord) bool { return r.PrivateSpec })
}

// hideOldPrivateValues is like hidePrivateValues, for a comparison with an output directory. It returns the private
// words that messages about the comparison must hide.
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

// ListPublicFiles returns the on-machine paths of a boot config's files that contain no private text. hadPrivate
// reports whether the output directory that holds the boot config may contain private text.
func ListPublicFiles(bootConfig string) (public []string, hadPrivate bool) {
	dir, manifest, found := findEnclosingOutputDir(bootConfig)
	if !found || manifest.Origin == nil {
		return nil, false
	}
	privacy := manifest.Origin.Privacy
	if privacy == nil { // without a privacy record, any file of a merged spec may have been private
		return nil, len(manifest.Origin.SpecFiles) > 0
	}
	below, _ := generate.InFolder(bootConfig, dir)
	machine, _ := layout.SplitMachineDir(filepath.ToSlash(below)) // "" for a file that belongs to no machine
	for _, f := range manifest.Files {
		onMachine, embedded := layout.PathOnMachine(f.Path)
		if _, isPrivate := privacy.Files[f.Path]; embedded && !isPrivate && strings.HasPrefix(f.Path, machine+"/") {
			public = append(public, onMachine)
		}
	}
	return public, privacy.PrivateSpec || privacy.PrivateFiles
}
