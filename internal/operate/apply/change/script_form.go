package change

import (
	"maps"

	"muster/internal/node"
	"muster/internal/plan"
)

// withMatchingScriptForms returns the desired state with each script in the form that the machine has: with or without
// comments. A difference only in comments must not cause a change, and the machine's record must keep the digest of
// the file on its disk.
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

// withFile returns a copy of the desired state with one file replaced. It makes a copy because the machines of a pool
// share one DesiredState.
func (w *DesiredState) withFile(f node.File) *DesiredState {
	changed := *w
	changed.Files = maps.Clone(w.Files)
	changed.Files[f.Path] = f
	changed.entries = maps.Clone(w.entries)
	changed.entries[f.Path] = fileRecordValue(f)
	return &changed
}
