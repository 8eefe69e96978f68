package plan

import (
	"slices"

	"muster/internal/node"
	"muster/internal/spec"
)

// SymlinkRecordMode stands in a machine's record where a file has its mode.
const SymlinkRecordMode = "link"

// SymlinkRecordValue returns the value of a symbolic link in a machine's record. It has the form of a file's, with the target in
// place of the contents.
func SymlinkRecordValue(target string) string {
	return FileDigest(node.File{Contents: []byte(target + "\n")}) + ":" + SymlinkRecordMode + ":root:root"
}

// addSymlink adds a link to the machine, unless its path has a file already.
func (m *machine) addSymlink(l node.Symlink) {
	if !m.refuseTaken(l.Path, l.At) {
		m.config.Symlinks = append(m.config.Symlinks, l)
	}
}

// linkSysctlConf makes the link by which other systems read /etc/sysctl.conf at every boot.
func (m *machine) linkSysctlConf() {
	const link = "/etc/sysctl.d/99-sysctl.conf"
	index := func(file string) int {
		return slices.IndexFunc(m.AllFiles(), func(f spec.File) bool { return f.Path.V == file })
	}
	if conf := index("/etc/sysctl.conf"); m.profile.SkipsSysctlConf.V && conf >= 0 && index(link) < 0 {
		m.addSymlink(node.Symlink{Path: link, Target: "../sysctl.conf", At: m.AllFiles()[conf].Path.At})
	}
}
