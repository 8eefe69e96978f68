package apply

import (
	"slices"
	"strings"

	"golang.org/x/mod/semver"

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
	return change.Without(m.Added("PACKAGES_EXTRA"), m.Conf.List("PACKAGES_RUNTIME"))
}

// decideCRIO gives CRI-O the minor version of Kubernetes, unless the spec names a version.
func (r *run) decideCRIO(m *machine) {
	runs, isCRIO := strings.CutPrefix(m.node.Status.NodeInfo.ContainerRuntimeVersion, "cri-o://")
	minor := r.version.MinorNumber()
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
	case slices.Contains(r.Keep, change.CRIOPackage.Name):
	case m.Needs(change.CRIOPackage), behind && unpinned >= 0:
		m.crioPackages = packages
	case behind:
		r.plan.NotApplied.addf(m.name, "CRI-O %s, because the spec or the image chooses %s: change that, or add -keep cri-o", minor, runs)
	}
}

// checkRuntimeRestart lets no setting stop the pods of a machine that cannot be drained, unless people have asked for it.
func (r *run) checkRuntimeRestart(m *machine) {
	if !m.endsContainers() {
		return
	}
	if !m.drains && !m.reboots && !r.NoDrain {
		r.plan.Refusals.add(m.name, "its containers end when its runtime restarts, and no other machine would take its pods: "+
			"add -no-drain to accept that")
	}
	if m.isPlane && len(r.planes()) < 3 {
		r.plan.Warnings.add("", apiGoesAway)
	}
}

func (j *job) addRuntime() {
	j.add("cri_dockerd", j.CRIDockerd())
	if j.crioPackages != nil {
		j.add("crio_packages", j.crioPackages...)
		j.steps = append(j.steps, templates.StepCRIO, templates.StepRuntime, templates.StepConfirm)
	}
	if j.newContainerd != nil {
		j.addContainerd()
		j.steps = append(j.steps, templates.StepContainerd, templates.StepConfirm)
	}
}
