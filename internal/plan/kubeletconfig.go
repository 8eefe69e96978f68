package plan

import (
	"cmp"
	"path"
	"slices"

	"muster/internal/base/yamltext"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/templates"
)

// kubeletPatch is the file name by which kubeadm finds a merge patch of KubeletConfiguration.
const kubeletPatch = "kubeletconfiguration+merge.yaml"

// planKubeletConfig writes kubelet.config as a patch of the configuration that all machines share. If the version of
// kubeadm cannot patch that, a script merges the patch before each start of the kubelet.
func (m *machine) planKubeletConfig() {
	config := m.Kubernetes.Kubelet
	shared, patch := m.patched(m.kubeletConfiguration())
	m.noteDocument("kubelet", "/var/lib/kubelet/config.yaml", decode.Patch(shared, config.ConfigFields()), patch, config.Config)
	if len(config.ConfigFields()) == 0 {
		return
	}
	text, err := yamltext.Marshal(config.ConfigFields())
	if err != nil {
		m.problems.Errorf(config.Config.At, "", "%s cannot be written: %v", kubeletPatch, err)
		return
	}
	folders := []string{m.patchFolder("JoinConfiguration")}
	if m.IsControlPlane() {
		folders = append(folders, m.patchFolder("InitConfiguration"))
	}
	if !m.version.PatchesKubelet() {
		folders = []string{ownPatches}
		script := path.Join(m.profile.Paths.Scripts.V, "kubelet-config.sh")
		m.addFile(node.File{Path: script, Mode: 0o755, Contents: templates.KubeletConfig(), Template: "scripts/kubelet-config.sh",
			At: config.Config.At})
		m.addUnit(node.Unit{Name: "kubelet.service", At: config.Config.At, DropIns: []node.DropIn{{Name: "20-muster-config.conf",
			Contents: "[Service]\nExecStartPre=/bin/bash " + script + " " + path.Join(ownPatches, kubeletPatch) + "\n"}}})
	}
	for _, folder := range slices.Compact(folders) {
		m.addText(path.Join(folder, kubeletPatch), string(text), config.Config.At)
	}
}

// patchFolder returns the folder in which kubeadm looks for patches when it reads one of its documents: the one that
// the spec names, or muster's own.
func (m *machine) patchFolder(kind string) string {
	patch, _ := m.Kubernetes.Patches.Get(kind)
	document, _ := decode.Patch(nil, patch.V).(object)
	patches, _ := document["patches"].(object)
	folder, _ := patches["directory"].(string)
	return cmp.Or(folder, ownPatches)
}

// withPatchFolder adds the folder with the patches of kubelet.config and for SELinux to a document of kubeadm.
func (m *machine) withPatchFolder(document any, kind string) any {
	ofKubelet := m.version.PatchesKubelet() && len(m.Kubernetes.Kubelet.ConfigFields()) > 0
	if kind != "InitConfiguration" && kind != "JoinConfiguration" || !ofKubelet && !m.exemptsControlPlane() {
		return document
	}
	return decode.Patch(document, object{"patches": object{"directory": m.patchFolder(kind)}})
}
