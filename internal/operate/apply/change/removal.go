package change

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// generatedSourcePattern matches the contents of the apt and dnf source files that Muster generates from
// packages.repositories.
var generatedSourcePattern = regexp.MustCompile(`^deb .*\n$|\nenabled=1\nrepo_gpgcheck=0\ngpgcheck=`)

// isMusterOrKubeadmPath reports whether a path belongs to Muster or kubeadm, so that no OS image has a file at that
// path.
func isMusterOrKubeadmPath(file string) bool {
	return strings.Contains(file, "muster") || strings.HasPrefix(file, "/etc/kubernetes/")
}

// mayBeFormerUserFile reports whether a record key that was removed from the plan may have come from the spec's files
// list. This is a guess, because records do not store a file's origin.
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

// generatesFile reports whether Muster generates a file for this effect from a spec field other than files.
func (e *Effect) generatesFile(file string) bool {
	return e.matches(file) && (e.NeededForDownload || e.ManagedByMuster || e.featureFile != "" || e == EffectFiles || e == EffectSysctl ||
		e.Name == "modules")
}

// HasSavedOriginal reports whether the machine has saved the OS's original version of a file. The original is restored
// when the file is removed from the spec.
func (m *MachineDiff) HasSavedOriginal(file string) bool {
	return m.Observed.HasLine("originals", "kept "+file)
}

// whyRemovalNeedsApproval explains why deleting a file that was removed from the spec requires -overwrite. It returns
// "" if the removal is safe.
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
