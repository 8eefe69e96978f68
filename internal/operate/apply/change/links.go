package change

import (
	"path"

	"muster/internal/plan"
)

// onDiskFolder is what the call look answers for a folder.
const onDiskFolder = "folder"

func isLink(value string) bool { return Describe(value).Mode == plan.SymlinkRecordMode }

// noteLinks describes a link as itself where the plan or the record has one. Elsewhere OnDisk has the file that a link
// points to, because boot configs write through the links of an image.
func (m *Machine) noteLinks() {
	recorded := ParseRecord(m.Observed[RecordFile])
	for file, value := range ParseRecord(m.Observed["links"]) {
		wasWrittenThrough := recorded[file] != "" && recorded[file] == m.OnDisk[file] && value != m.Desired[file]
		if isLink(recorded[file]) || (isLink(m.Desired[file]) && !wasWrittenThrough) {
			m.OnDisk[file] = value
		}
	}
}

// formerLinkAbove returns a link that has left the plan and still leads a path elsewhere, or "".
func (m *Machine) formerLinkAbove(file string) string {
	for folder := path.Dir(file); path.IsAbs(file) && folder != "/"; folder = path.Dir(folder) {
		if isLink(m.OnDisk[folder]) && isLink(m.LastApplied[folder]) && m.Desired[folder] == "" {
			return folder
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
