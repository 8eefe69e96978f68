package change

import (
	"maps"

	"muster/internal/node"
	"muster/internal/plan"
)

// withMatchingScriptForms returns the plan with each script in the form that a machine has, with comments or without. The form is no
// reason for a change, and the machine's record has to keep the digest of the file that stays.
func (w *DesiredState) withMatchingScriptForms(observed ObservedState) *DesiredState {
	onDisk, recorded := ParseRecord(observed["files"]), ParseRecord(observed[RecordFile])
	for _, other := range w.Plan.WithComments(!w.Plan.HasComments()).Config.Files {
		has := ParseFileMetadata(onDisk[other.Path]).Digest
		if other.Template == "" || has == ParseFileMetadata(w.entries[other.Path]).Digest {
			continue
		}
		if digest := plan.FileDigest(other); digest == has || digest == ParseFileMetadata(recorded[other.Path]).Digest {
			w = w.withFile(other)
		}
	}
	return w
}

// withFile returns a copy that has another file, because the machines of a pool share their plan.
func (w *DesiredState) withFile(f node.File) *DesiredState {
	changed := *w
	changed.Files = maps.Clone(w.Files)
	changed.Files[f.Path] = f
	changed.entries = maps.Clone(w.entries)
	changed.entries[f.Path] = fileRecordValue(f)
	return &changed
}
