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

func (m *machine) restartsRuntime() bool {
	return m.ConfiguresRuntime() || m.crioPackages != nil || m.newContainerd != nil
}

// endsContainers is also true for another CRI-O, which removes the containers of an older minor version.
func (m *machine) endsContainers() bool {
	return m.Needs(change.Docker) || m.Needs(change.DockerTrust) || m.crioPackages != nil || m.newContainerd != nil
}

// addedPackages leaves out those of the runtime, which are never installed without a drain.
func (m *machine) addedPackages() []string {
	return pick.Without(m.Added("PACKAGES_EXTRA"), m.Conf.List("PACKAGES_RUNTIME"))
}

// decideCRIO gives CRI-O the minor version of Kubernetes, unless the spec names a version.
func (p *machinePlanner) decideCRIO(m *machine) {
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
	case slices.Contains(p.Keep, change.CRIOPackage.Name):
	case m.Needs(change.CRIOPackage), behind && unpinned >= 0:
		m.crioPackages = packages
	case behind:
		p.plan.NotApplied.Addf(code.RuntimeVersionUnsupported, m.Name,
			"CRI-O %s, because the spec or the image chooses %s: change that, or add -keep cri-o", minor, runs)
	}
}

// checkRuntimeRestart lets no setting stop the pods of a machine that cannot be drained, unless people have asked for it.
func (p *machinePlanner) checkRuntimeRestart(m *machine) {
	if !m.endsContainers() {
		return
	}
	if !m.drains && !m.reboots && !p.NoDrain {
		p.plan.Refusals.Add(code.DrainImpossible, m.Name,
			"its containers stop when its runtime restarts, and no other machine would take its pods: add "+
				"-no-drain to accept that")
	}
	if m.IsControlPlane && len(p.all.ControlPlanes()) < 3 {
		p.plan.Warnings.Add(code.APIDowntime, "", apiGoesAway)
	}
}

func (j *job) addRuntime() {
	j.Add("cri_dockerd", j.CRIDockerd())
	if j.crioPackages != nil {
		j.Add("crio_packages", j.crioPackages...)
		j.Steps = append(j.Steps, templates.StepCRIO, templates.StepRuntime, templates.StepConfirm)
	}
	if j.newContainerd != nil {
		j.addContainerd()
		j.Steps = append(j.Steps, templates.StepContainerd, templates.StepConfirm)
	}
}
