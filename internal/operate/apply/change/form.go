package change

import (
	"maps"

	"muster/internal/node"
	"muster/internal/plan"
)

// inFormOf returns the plan with each script in the form that a machine has, with comments or without. The form is no
// reason for a change, and the machine's record has to keep the digest of the file that stays.
func (w *DesiredState) inFormOf(seen Observed) *DesiredState {
	onDisk, recorded := ParseRecord(seen["files"]), ParseRecord(seen[RecordFile])
	for _, other := range w.Plan.WithComments(!w.Plan.HasComments()).Config.Files {
		has := Describe(onDisk[other.Path]).Digest
		if other.Template == "" || has == Describe(w.parts[other.Path]).Digest {
			continue
		}
		if digest := plan.FileDigest(other); digest == has || digest == Describe(recorded[other.Path]).Digest {
			w = w.with(other)
		}
	}
	return w
}

// with returns a copy that has another file, because the machines of a pool share their plan.
func (w *DesiredState) with(f node.File) *DesiredState {
	changed := *w
	changed.Files = maps.Clone(w.Files)
	changed.Files[f.Path] = f
	changed.parts = maps.Clone(w.parts)
	changed.parts[f.Path] = valueOf(f)
	return &changed
}
