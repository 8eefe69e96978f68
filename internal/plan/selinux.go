package plan

import (
	"path"
	"slices"

	"muster/internal/spec"
)

// unconfinedPodPatch is a patch for a pod that works with the machine's own files. SELinux lets only containers of the type
// spc_t do that.
const unconfinedPodPatch = "spec: {securityContext: {seLinuxOptions: {type: spc_t}}}\n"

// isSELinuxEnforcing reports whether a machine runs with SELinux enforcing.
func (s *shared) isSELinuxEnforcing(t spec.Target) bool {
	return or(t.System.SELinux, s.Profiles[t.Profile.V].Defaults.SELinux).V == "enforcing"
}

// confinesContainers reports whether the runtime gives containers labels of SELinux. Without them containers have the rights of
// the runtime. It needs a kubeadm that can exempt the control plane. CRI-O gives labels whenever SELinux is on.
func (s *shared) confinesContainers(t spec.Target) bool {
	return s.isSELinuxEnforcing(t) && s.version.PatchesInConfig()
}

// anyMachineConfinesContainers reports whether some machine of the cluster confines containers.
func (s *shared) anyMachineConfinesContainers() bool {
	return slices.ContainsFunc(s.targets, s.confinesContainers)
}

// needsUnconfinedStaticPods reports whether the machine has patches for its static pods, which read certificates and write
// etcd's data.
func (m *machine) needsUnconfinedStaticPods() bool {
	return m.IsControlPlane() && m.confinesContainers(m.Target)
}

// planSELinux notes the mode for the first boot, and writes the patches of the static pods.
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
