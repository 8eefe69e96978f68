package plan

import (
	"slices"

	"muster/internal/node"
	"muster/internal/spec"
)

// SymlinkRecordMode replaces the file mode in a symlink's entry in the machine's record.
const SymlinkRecordMode = "link"

// SymlinkRecordValue returns a symlink's entry in the machine's record. It has the same format as a file's entry, with
// the link target hashed in place of the contents.
func SymlinkRecordValue(target string) string {
	return FileDigest(node.File{Contents: []byte(target + "\n")}) + ":" + SymlinkRecordMode + ":root:root"
}

// addSymlink adds a symlink to the machine. It reports an error if the path is already taken.
func (m *machine) addSymlink(l node.Symlink) {
	if !m.refuseTaken(l.Path, l.At) {
		m.config.Symlinks = append(m.config.Symlinks, l)
	}
}

// linkSysctlConf adds the symlink in /etc/sysctl.d that makes the OS read /etc/sysctl.conf at every boot, for OSes
// that lack it.
func (m *machine) linkSysctlConf() {
	const link = "/etc/sysctl.d/99-sysctl.conf"
	index := func(file string) int {
		return slices.IndexFunc(m.AllFiles(), func(f spec.File) bool { return f.Path.V == file })
	}
	if conf := index("/etc/sysctl.conf"); m.profile.SkipsSysctlConf.V && conf >= 0 && index(link) < 0 {
		m.addSymlink(node.Symlink{Path: link, Target: "../sysctl.conf", At: m.AllFiles()[conf].Path.At})
	}
}
