package plan

import (
	"cmp"
	"maps"
	"path"
	"slices"

	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// kubeletPatchFile is the file name under which kubeadm expects a merge patch for KubeletConfiguration.
const kubeletPatchFile = "kubeletconfiguration+merge.yaml"

// planSharedKubeletConfig builds the cluster-wide KubeletConfiguration.
func (s *shared) planSharedKubeletConfig() {
	s.kubelet = object{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": "systemd"}
	if slices.ContainsFunc(s.targets, func(t spec.Target) bool { return t.System.Swap.V == "keep" }) {
		s.kubelet["failSwapOn"] = false
	}
	patch, _ := s.Cluster.Spec.Kubernetes.Patches.Get("KubeletConfiguration")
	maps.Copy(s.kubelet, s.missingEvictionThresholds(patch.V, s.targets...))
	maps.Copy(s.kubelet, s.Cluster.HardenedKubeletConfig())
	maps.Copy(s.kubelet, s.Cluster.LogQueryKubeletConfig())
}

// kubeletConfigOverrides returns the machine-specific fields of KubeletConfiguration: kubelet.config, plus the default
// eviction thresholds that kubelet.config would drop. It disables the log query if the machine's settings exclude it.
func (m *machine) kubeletConfigOverrides() object {
	shared, _ := m.patched(m.kubelet)
	own := m.Kubernetes.Kubelet.ConfigFields()
	missing := m.missingEvictionThresholds(decode.Patch(shared, own), m.Target)
	overrides := decode.Patch(own, missing).(object)
	// A new machine may join while the cluster's ConfigMap still enables the log query.
	if m.Cluster.ConflictsWithLogQuery(m.Target) {
		overrides[spec.LogQueryKey] = false
	}
	return overrides
}

// planKubeletConfig writes kubelet.config as a patch of the cluster-wide KubeletConfiguration. If this kubeadm version
// cannot apply such a patch, a script merges it before each start of the kubelet.
func (m *machine) planKubeletConfig() {
	config := m.Kubernetes.Kubelet
	shared, patch := m.patched(m.kubelet)
	fields := m.kubeletConfigOverrides()
	m.recordComponentConfig("kubelet", "/var/lib/kubelet/config.yaml", decode.Patch(shared, fields), patch, config.Config)
	if len(fields) == 0 {
		return
	}
	text, err := yamltext.MarshalQuoted(fields)
	if err != nil {
		m.problems.Errorf(config.Config.At, "", "%s cannot be written: %v", kubeletPatchFile, err)
		return
	}
	dirs := []string{m.kubeadmPatchDir("JoinConfiguration")}
	if m.IsControlPlane() {
		dirs = append(dirs, m.kubeadmPatchDir("InitConfiguration"))
	}
	if !m.version.PatchesKubelet() {
		dirs = []string{ownPatches}
		script := path.Join(m.profile.Paths.Scripts.V, "kubelet-config.sh")
		m.addFile(node.File{Path: script, Mode: 0o755, Contents: templates.KubeletConfig(), Template: "scripts/kubelet-config.sh",
			At: config.Config.At})
		m.addUnit(node.Unit{Name: "kubelet.service", At: config.Config.At, DropIns: []node.DropIn{{Name: "20-muster-config.conf",
			Contents: "[Service]\nExecStartPre=/bin/bash " + script + " " + path.Join(ownPatches, kubeletPatchFile) + "\n"}}})
	}
	for _, dir := range slices.Compact(dirs) {
		m.addText(path.Join(dir, kubeletPatchFile), string(text), config.Config.At)
	}
}

// kubeadmPatchDir returns the patch directory for a kubeadm configuration of the given kind: the directory that the
// spec sets, or else Muster's.
func (m *machine) kubeadmPatchDir(kind string) string {
	patch, _ := m.Kubernetes.Patches.Get(kind)
	document, _ := decode.Patch(nil, patch.V).(object)
	patches, _ := document["patches"].(object)
	dir, _ := patches["directory"].(string)
	return cmp.Or(dir, ownPatches)
}

// withKubeadmPatchDir sets patches.directory in a kubeadm configuration if Muster writes patches for the machine.
func (m *machine) withKubeadmPatchDir(document any, kind string) any {
	ofKubelet := m.version.PatchesKubelet() && len(m.kubeletConfigOverrides()) > 0
	hasPatches := ofKubelet || m.needsUnconfinedStaticPods() || m.needsEmulationPatches()
	if (kind != "InitConfiguration" && kind != "JoinConfiguration") || !hasPatches {
		return document
	}
	return decode.Patch(document, object{"patches": object{"directory": m.kubeadmPatchDir(kind)}})
}
