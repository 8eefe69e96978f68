package plan

import (
	"path"
	"slices"

	"muster/internal/spec"
)

// unconfinedPodPatch lets a pod access the host's files. SELinux allows that only for containers of the type spc_t.
const unconfinedPodPatch = "spec: {securityContext: {seLinuxOptions: {type: spc_t}}}\n"

// isSELinuxEnforcing reports whether a machine runs SELinux in enforcing mode.
func (s *shared) isSELinuxEnforcing(t spec.Target) bool {
	return or(t.System.SELinux, s.Profiles[t.Profile.V].Defaults.SELinux).V == "enforcing"
}

// confinesContainers reports whether the container runtime is configured to give containers SELinux labels. Unlabelled
// containers have the runtime's privileges. Labels need a kubeadm version that can exempt the control plane with
// patches. CRI-O labels containers whenever SELinux is enabled.
func (s *shared) confinesContainers(t spec.Target) bool {
	return s.isSELinuxEnforcing(t) && s.version.PatchesInConfig()
}

// anyMachineConfinesContainers reports whether any machine in the cluster gives containers SELinux labels.
func (s *shared) anyMachineConfinesContainers() bool {
	return slices.ContainsFunc(s.targets, s.confinesContainers)
}

// needsUnconfinedStaticPods reports whether the machine's static pods need unconfinedPodPatch to read certificates and
// write etcd's data.
func (m *machine) needsUnconfinedStaticPods() bool {
	return m.IsControlPlane() && m.confinesContainers(m.Target)
}

// planSELinux sets the SELinux mode for the first boot, and writes the SELinux patches for the static pods.
func (m *machine) planSELinux() {
	mode := or(m.System.SELinux, m.profile.Defaults.SELinux)
	m.conf.set("SELINUX", mode.V)
	if !m.needsUnconfinedStaticPods() {
		return
	}
	for _, dir := range slices.Compact([]string{m.kubeadmPatchDir("InitConfiguration"), m.kubeadmPatchDir("JoinConfiguration")}) {
		for _, pod := range staticPods {
			m.addText(path.Join(dir, pod+"-muster-selinux+merge.yaml"), unconfinedPodPatch, m.System.SELinux.At)
		}
	}
}
