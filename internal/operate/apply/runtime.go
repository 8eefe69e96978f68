package apply

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/templates"
)

func (m *comparedMachine) restartsRuntime() bool {
	return m.ChangesRuntimeConfig() || m.crioPackages != nil || m.containerdPackages != nil
}

// stopsContainers reports whether a change of the container runtime stops the machine's containers. This includes a
// new CRI-O, which removes the containers of an older minor version.
func (m *comparedMachine) stopsContainers() bool {
	return m.HasContainerStoppingChange() || m.crioPackages != nil || m.containerdPackages != nil
}

// addedPackages returns the packages that were added to packages.extra. It omits the container runtime's packages,
// which are never installed without a drain.
func (m *comparedMachine) addedPackages() []string {
	added := pick.Without(m.AddedItems("PACKAGES_EXTRA"), m.Conf.List("PACKAGES_RUNTIME"))
	if m.Firewall().InstallsNft() {
		return append(added, "nftables")
	}
	return added
}

// planCRIO plans to upgrade CRI-O to the minor version of Kubernetes, unless the spec pins a version.
func (p *machinePlanner) planCRIO(m *comparedMachine) {
	runs, isCRIO := strings.CutPrefix(m.Object.Status.NodeInfo.ContainerRuntimeVersion, "cri-o://")
	minor := p.version.MinorNumber()
	behind := isCRIO && semver.Compare(semver.MajorMinor("v"+runs), "v"+minor) < 0
	packages := m.Conf.List("PACKAGES_RUNTIME")
	unpinned := slices.Index(packages, "cri-o")
	if unpinned >= 0 {
		packages[unpinned] = "cri-o=" + minor + ".*"
		if m.Plan.Profile.Packages.Manager.V == "yum" {
			packages[unpinned] = "cri-o-" + minor + ".*"
		}
	}
	switch {
	case slices.Contains(p.Keep, change.EffectCRIOPackage.Name):
	case m.HasEffect(change.EffectCRIOPackage), behind && unpinned >= 0:
		m.crioPackages = packages
	case behind:
		p.plan.NotApplied.Addf(code.RuntimeVersionUnsupported, m.Name,
			"CRI-O %s, because the spec or the image chooses %s: change that, or add -keep cri-o", minor, runs)
	}
}

// checkRuntimeRestart refuses a runtime change that stops the containers of a machine that cannot be drained. The
// change is allowed if the user passed -no-drain, or if the machine reboots anyway.
func (p *machinePlanner) checkRuntimeRestart(m *comparedMachine) {
	if !m.stopsContainers() {
		return
	}
	if !m.needsDrain && !m.needsReboot && !p.NoDrain {
		p.plan.Refusals.Add(code.DrainImpossible, m.Name,
			"its containers stop when its runtime restarts, and no other machine would take its pods: add "+
				"-no-drain to accept that")
	}
	if m.IsControlPlane && len(p.allNodes.ControlPlanes()) < 3 {
		p.plan.Warnings.Add(code.APIDowntime, "", apiDowntimeWarning)
	}
}

func (j *applyJob) addRuntimeSteps() {
	j.Add("cri_dockerd", j.CRIDockerdService())
	if j.crioPackages != nil {
		j.Add("crio_packages", j.crioPackages...)
		j.Steps = append(j.Steps, templates.StepCRIO, templates.StepRuntime, templates.StepConfirm)
	}
	if j.containerdPackages != nil {
		j.addContainerdPackages()
		j.Steps = append(j.Steps, templates.StepContainerd, templates.StepConfirm)
	}
}
