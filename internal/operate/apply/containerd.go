package apply

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/operate/apply/change"
)

// containerdVersion is empty for another runtime.
func (m *comparedMachine) containerdVersion() string {
	version, is := strings.CutPrefix(m.Object.Status.NodeInfo.ContainerRuntimeVersion, "containerd://")
	if !is {
		return ""
	}
	return strings.TrimPrefix(version, "v")
}

// majorVersionPattern finds the first number of a version, which may have an epoch.
var majorVersionPattern = regexp.MustCompile(`^(?:\d+:)?(\d+)\.`)

// changesContainerdMajorVersion reports whether an update has another major version than the containerd that runs.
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

// planContainerd comes after the reboot is decided, without which the spec's packages wait.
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

// addContainerdPackages also names the packages that may be removed: the old ones, and in an undo the new ones.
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
