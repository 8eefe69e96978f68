package change

import (
	"path"

	"muster/internal/plan"
)

// observedDirValue is what the call look answers for a folder.
const observedDirValue = "folder"

func isSymlink(value string) bool { return ParseFileMetadata(value).Mode == plan.SymlinkRecordMode }

// loadSymlinks describes a link as itself where the plan or the record has one. Elsewhere OnDisk has the file that a link
// points to, because boot configs write through the links of an image.
func (m *MachineDiff) loadSymlinks() {
	recorded := ParseRecord(m.Observed[RecordFile])
	for file, value := range ParseRecord(m.Observed["links"]) {
		wasWrittenThrough := recorded[file] != "" && recorded[file] == m.OnDisk[file] && value != m.Desired[file]
		if isSymlink(recorded[file]) || (isSymlink(m.Desired[file]) && !wasWrittenThrough) {
			m.OnDisk[file] = value
		}
	}
}

// removedParentSymlink returns a link that has left the plan and still leads a path elsewhere, or "".
func (m *MachineDiff) removedParentSymlink(file string) string {
	for dir := path.Dir(file); path.IsAbs(file) && dir != "/"; dir = path.Dir(dir) {
		if isSymlink(m.OnDisk[dir]) && isSymlink(m.LastApplied[dir]) && m.Desired[dir] == "" {
			return dir
		}
	}
	return ""
}

// LinkTarget returns what a planned link points to, or "" if the plan has no link there.
func (w *DesiredState) LinkTarget(file string) string {
	for _, l := range w.Plan.Config.Symlinks {
		if l.Path == file {
			return l.Target
		}
	}
	return ""
}
