package project

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"muster/internal/generate"
	"muster/internal/generate/redact"
	"muster/internal/inspect/diff"
	"muster/internal/outdir"
	"muster/internal/outdir/layout"
)

// privacyForManifest returns the manifest's record of the public inputs, and of the output that came from private ones.
// It returns nil if gen cannot determine which inputs are private.
func (p *Project) privacyForManifest(ctx context.Context, r *generate.Result) *outdir.Privacy {
	inputs := p.classifyInputs(r)
	if p.privacyClassifier().firstErr != nil {
		return nil
	}
	if !inputs.HasPrivate() {
		return &outdir.Privacy{Inputs: inputs}
	}
	redacted := p.publicPartOf(ctx, r)
	return &outdir.Privacy{Inputs: inputs, Files: diff.FindPrivateFiles(r.Tree, redacted.Tree),
		Settings: diff.MachinesWithPrivateSettings(r.Machines, redacted.Machines)}
}

// publicPartOf returns a render without the text of private inputs. If that fails, the result is empty, so that
// everything counts as private.
func (p *Project) publicPartOf(ctx context.Context, r *generate.Result) *generate.Result {
	if !p.classifyInputs(r).HasPrivate() {
		return r
	}
	redacted, _, err := p.RenderRedacted(ctx, r, r.Machines...)
	if err != nil {
		return &generate.Result{}
	}
	return redacted
}

// oldPrivacy tells which text in an output directory is private.
type oldPrivacy struct {
	// record is nil if no text is proven to be public.
	record *outdir.Privacy
}

func (o oldPrivacy) mayHavePrivateText() bool { return o.record == nil || o.record.HasPrivate() }

// proveOldPrivacy is the test that every command applies to old output: text is public only if all its inputs were
// public then, and still are. now is nil if no spec is available.
func (p *Project) proveOldPrivacy(now *generate.Result, manifest outdir.Manifest) oldPrivacy {
	origin := manifest.Origin
	if origin == nil { // the manifest is from the first release, or has a merge conflict
		return oldPrivacy{}
	}
	hasPrivateInput := now != nil && p.classifyInputs(now).HasPrivate()
	record := origin.Privacy
	if record == nil { // an earlier release wrote no record, so only the same inputs prove anything
		if now == nil || hasPrivateInput || origin.SpecSHA256 != now.SpecSHA256 {
			return oldPrivacy{}
		}
		return oldPrivacy{&outdir.Privacy{}}
	}
	listed := record.PublicInputs
	if len(listed) == 0 && !record.HasPrivate() { // an earlier release listed the inputs only if one was private
		if hasPrivateInput {
			return oldPrivacy{}
		}
		listed = mergedSpecPaths(origin)
	}
	if !p.privacyClassifier().areStillPublic(listed, hasPrivateInput) {
		return oldPrivacy{}
	}
	return oldPrivacy{record}
}

func mergedSpecPaths(origin *outdir.Origin) (paths []string) {
	for _, f := range origin.SpecFiles {
		if f.Path != nil {
			paths = append(paths, *f.Path)
		}
	}
	return paths
}

// areStillPublic reports whether the public inputs of a record are public now. If the project has a private input, a
// missing file does not count as public, because it may have been renamed to hide it.
func (pr *privacyClassifier) areStillPublic(listed []string, hasPrivateInput bool) bool {
	var files []string
	for _, name := range listed {
		files = append(files, filepath.Join(pr.base, filepath.FromSlash(name)))
	}
	pr.prefetch(files...)
	return !slices.ContainsFunc(files, func(file string) bool {
		_, err := os.Lstat(file)
		return (err != nil && hasPrivateInput) || pr.reasonIfMaybePrivate(file) != ""
	})
}

// diffRedactionPolicy is like RedactionPolicy, for a comparison with the output directory. It skips the second render
// if no input is private.
func (p *Project) diffRedactionPolicy(ctx context.Context, preview *generate.Result, old oldPrivacy) redact.Policy {
	policy := p.RedactionPolicy(ctx, preview)
	if policy.Reveal {
		return policy
	}
	if !p.classifyInputs(preview).HasPrivate() {
		policy.Redacted = nil
	}
	policy.Old = old.record
	policy.OldValuesUnknown = old.record == nil
	return policy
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
func (p *Project) hideOldPrivateValues(ctx context.Context, r *generate.Result, dir string, manifest outdir.Manifest,
	old oldPrivacy) redact.PrivateWords {
	if len(manifest.Files) == 0 || p.Reveal {
		return nil
	}
	r.Input.HideValues = old.record == nil || old.record.PrivateSpec || p.hasPrivateSpec()
	if old.record != nil && len(old.record.Files) == 0 {
		return nil
	}
	return diff.OldPrivateWords(dir, manifest.Files, old.record, p.publicPartOf(ctx, r).Tree)
}

// OldBootConfig tells which parts of a boot config in an output directory may be printed.
type OldBootConfig struct {
	// IsPublic is true if all of it came from public inputs.
	IsPublic bool
	// PublicFiles has the on-machine paths of the files without private text, if IsPublic is false.
	PublicFiles []string
}

// ClassifyOldBootConfig applies the test for old output to a boot config file. now is the rendered spec, or nil. found
// is false if the file is in no output directory.
func (p *Project) ClassifyOldBootConfig(file string, now *generate.Result) (old OldBootConfig, found bool) {
	dir, manifest, found := findEnclosingOutputDir(file)
	if !found {
		return old, false
	}
	if now == nil || p.ownerOfOutput(dir) != ownedByCluster { // assume that its spec is next to the directory
		p = &Project{Spec: filepath.Join(dir, "..", DefaultSpec), Out: dir}
		now = nil
	}
	privacy := p.proveOldPrivacy(now, manifest)
	if privacy.record == nil || !privacy.record.HasPrivate() {
		return OldBootConfig{IsPublic: privacy.record != nil}, true
	}
	below, _ := generate.InFolder(file, dir)
	machine, _ := layout.SplitMachineDir(filepath.ToSlash(below)) // "" for a file that belongs to no machine
	for _, f := range manifest.Files {
		onMachine, embedded := layout.PathOnMachine(f.Path)
		if _, isPrivate := privacy.record.Files[f.Path]; embedded && !isPrivate && strings.HasPrefix(f.Path, machine+"/") {
			old.PublicFiles = append(old.PublicFiles, onMachine)
		}
	}
	return old, true
}
