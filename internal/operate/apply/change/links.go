package change

import (
	"path"

	"muster/internal/plan"
)

// observedDirValue is the value that the shell function look reports for a path that is a directory.
const observedDirValue = "folder"

func isSymlink(value string) bool { return ParseFileMetadata(value).Mode == plan.SymlinkRecordMode }

// loadSymlinks makes OnDisk describe the symlink itself at each path where the plan or the record has a symlink. At
// other paths, OnDisk describes the symlink's target, because boot configs write through the symlinks of an OS image.
func (m *MachineDiff) loadSymlinks() {
	recorded := ParseRecord(m.Observed[RecordFile])
	for file, value := range ParseRecord(m.Observed["links"]) {
		wasWrittenThrough := recorded[file] != "" && recorded[file] == m.OnDisk[file] && value != m.Desired[file]
		if isSymlink(recorded[file]) || (isSymlink(m.Desired[file]) && !wasWrittenThrough) {
			m.OnDisk[file] = value
		}
	}
}

// removedParentSymlink returns a parent directory of file that was removed from the plan as a symlink, but still is
// one on the machine. It returns "" if there is none.
func (m *MachineDiff) removedParentSymlink(file string) string {
	for dir := path.Dir(file); path.IsAbs(file) && dir != "/"; dir = path.Dir(dir) {
		if isSymlink(m.OnDisk[dir]) && isSymlink(m.LastApplied[dir]) && m.Desired[dir] == "" {
			return dir
		}
	}
	return ""
}

// LinkTarget returns the target of the planned symlink at a path, or "" if the plan has no such symlink.
func (w *DesiredState) LinkTarget(file string) string {
	for _, l := range w.Plan.Config.Symlinks {
		if l.Path == file {
			return l.Target
		}
	}
	return ""
}
