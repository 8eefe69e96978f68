package change

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// generatedSourcePattern matches the files that Muster makes of packages.repositories.
var generatedSourcePattern = regexp.MustCompile(`^deb .*\n$|\nenabled=1\nrepo_gpgcheck=0\ngpgcheck=`)

// isMusterOrKubeadmPath reports whether no system has a file at a path before Muster or kubeadm writes one.
func isMusterOrKubeadmPath(file string) bool {
	return strings.Contains(file, "muster") || strings.HasPrefix(file, "/etc/kubernetes/")
}

// mayBeFormerUserFile reports whether a part that has left the plan may be an entry of files. Records do not say so.
func (m *MachineDiff) mayBeFormerUserFile(key string) bool {
	if !path.IsAbs(key) || m.Desired[key] != "" || isMusterOrKubeadmPath(key) || strings.HasPrefix(key, unitDir) {
		return false
	}
	if EffectPackageSources.matches(key) {
		return !generatedSourcePattern.MatchString(m.Observed[key])
	}
	return !slices.Contains([]string{m.LiveConf.Text("TIME_CONFIG"), m.LiveConf.Text("RUNTIME_CONFIG"),
		m.LiveConf.Text("IPVS_SCRIPT")}, key) &&
		!slices.ContainsFunc(Effects, func(e *Effect) bool { return e.generatesFile(key) })
}

// generatesFile reports whether Muster writes a file for other fields than files.
func (e *Effect) generatesFile(file string) bool {
	return e.matches(file) && (e.NeededForDownload || e.ManagedByMuster || e.featureFile != "" || e == EffectFiles || e == EffectSysctl ||
		e.Name == "modules")
}

// HasSavedOriginal reports whether the machine has the system's own form of a file, which takes its place when it leaves the spec.
func (m *MachineDiff) HasSavedOriginal(file string) bool {
	return m.Observed.HasLine("originals", "kept "+file)
}

// whyRemovalNeedsApproval says why people have to decide whether a file that has left the spec is deleted, or returns "".
func (m *MachineDiff) whyRemovalNeedsApproval(file string) string {
	if m.HasSavedOriginal(file) {
		return ""
	}
	if unit := m.unitRequiringFile(file); unit != "" {
		return "has left the spec, but " + unit + " names it, and may not start again without it"
	}
	switch {
	case m.Observed.HasLine("packaged", file):
		return "was removed from the spec, but an OS package needs a file at that path"
	case m.mayBeFormerUserFile(file) && !m.Observed.HasLine("originals", "absent "+file):
		return "was removed from the spec and would be deleted, but the OS may have had a file at that path"
	}
	return ""
}
