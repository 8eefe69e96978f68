package change

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// ownSource matches the files that Muster makes of packages.repositories.
var ownSource = regexp.MustCompile(`^deb .*\n$|\nenabled=1\nrepo_gpgcheck=0\ngpgcheck=`)

// isOwnPath reports whether no system has a file at a path before Muster or kubeadm writes one.
func isOwnPath(file string) bool {
	return strings.Contains(file, "muster") || strings.HasPrefix(file, "/etc/kubernetes/")
}

// wasUsers reports whether a part that has left the plan may be an entry of files. Records do not say so.
func (m *Machine) wasUsers(key string) bool {
	if !path.IsAbs(key) || m.Desired[key] != "" || isOwnPath(key) || strings.HasPrefix(key, units) {
		return false
	}
	if Sources.matches(key) {
		return !ownSource.MatchString(m.Observed[key])
	}
	return !slices.Contains([]string{m.LiveConf.Text("TIME_CONFIG"), m.LiveConf.Text("RUNTIME_CONFIG"),
		m.LiveConf.Text("IPVS_SCRIPT")}, key) &&
		!slices.ContainsFunc(Effects, func(e *Effect) bool { return e.writes(key) })
}

// writes reports whether Muster writes a file for other fields than files.
func (e *Effect) writes(file string) bool {
	return e.matches(file) && (e.NeededForDownload || e.Ours || e.anchor != "" || e == Files || e == Sysctl || e.Name == "modules")
}

// ComesBack reports whether the machine has the system's own form of a file, which takes its place when it leaves the spec.
func (m *Machine) ComesBack(file string) bool { return m.Observed.Lists("originals", "kept "+file) }

// againstRemoval says why people have to decide whether a file that has left the spec is deleted, or returns "".
func (m *Machine) againstRemoval(file string) string {
	if m.ComesBack(file) {
		return ""
	}
	if unit := m.unitThatNeeds(file); unit != "" {
		return "has left the spec, but " + unit + " names it, and may not start again without it"
	}
	switch {
	case m.Observed.Lists("packaged", file):
		return "was removed from the spec, but an OS package needs a file at that path"
	case m.wasUsers(file) && !m.Observed.Lists("originals", "absent "+file):
		return "was removed from the spec and would be deleted, but the OS may have had a file at that path"
	}
	return ""
}
