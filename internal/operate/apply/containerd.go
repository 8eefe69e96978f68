package apply

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/operate/apply/change"
)

// containerdVersion returns the version of the running containerd, or "" if the machine uses another runtime.
func (m *comparedMachine) containerdVersion() string {
	version, is := strings.CutPrefix(m.Object.Status.NodeInfo.ContainerRuntimeVersion, "containerd://")
	if !is {
		return ""
	}
	return strings.TrimPrefix(version, "v")
}

// majorVersionPattern captures the major version of a package version, which may begin with an epoch.
var majorVersionPattern = regexp.MustCompile(`^(?:\d+:)?(\d+)\.`)

// changesContainerdMajorVersion reports whether a package update installs a different major version of containerd than
// the running one.
func (m *comparedMachine) changesContainerdMajorVersion(name, version string) bool {
	runs, gets := m.containerdVersion(), majorVersionPattern.FindStringSubmatch(version)
	isContainerd := slices.Contains([]string{"containerd", "containerd.io", "moby-containerd"}, name)
	return isContainerd && runs != "" && gets != nil && !strings.HasPrefix(runs, gets[1]+".")
}

func (m *comparedMachine) versionedPackageName(name, version string) string {
	if m.packageManager() == "yum" {
		return name + "-" + version
	}
	return name + "=" + version
}

// planContainerd plans the installation of the spec's containerd packages. It must run after planReboot, which
// postpones these packages if the machine does not reboot.
func (p *machinePlanner) planContainerd(m *comparedMachine) {
	if m.HasEffect(change.EffectContainerdPackage) {
		m.containerdPackages = m.Conf.List("PACKAGES_RUNTIME")
	}
	if m.containerdPackages != nil && strings.HasPrefix(m.containerdVersion(), "1.") {
		p.plan.Warnings.Add(code.RuntimeVersionUnsupported, m.Name,
			"containerd's makers support upgrades from 1.6 only up to 2.0, and from 1.7 to 2.0 or 2.3; "+
				"the machine goes back if it is unhealthy")
	}
}

// addContainerdPackages adds the containerd packages to install. It also lists the packages that the job may remove:
// the old ones, and for a rollback the new ones.
func (j *applyJob) addContainerdPackages() {
	if j.containerdPackages == nil {
		return
	}
	j.Add("containerd_packages", j.containerdPackages...)
	var names []string
	for _, written := range slices.Concat(change.ParseBashValues(j.LastApplied["var:PACKAGES_RUNTIME"]), j.containerdPackages) {
		name, _ := j.Plan.Profile.Packages.ParseName(written)
		names = append(names, name)
	}
	slices.Sort(names)
	j.Add("old_runtime", slices.Compact(names)...)
}
