package plan

import (
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// staticPods are those of a control plane, by the names with which their patches begin.
var staticPods = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

// planKubeadmPatchDirs makes the folders that kubeadm's documents name for its patches. kubeadm fails on a machine without the
// folder, and workers have none if all patches are for the programs of control planes.
func (m *machine) planKubeadmPatchDirs() {
	kinds := []string{"JoinConfiguration"}
	if m.IsControlPlane() {
		kinds = append(kinds, "InitConfiguration")
	}
	for _, kind := range kinds {
		patch, _ := m.Kubernetes.Patches.Get(kind)
		value := decode.Inside(patch.V, "patches", "directory")
		dir, _ := value.(string)
		inside := func(file string) bool { return strings.HasPrefix(file, strings.TrimRight(dir, "/")+"/") }
		if !path.IsAbs(dir) || slices.ContainsFunc(m.config.Files, func(f node.File) bool { return inside(f.Path) }) {
			continue
		}
		m.addText(strings.TrimRight(dir, "/")+"/README", "kubeadm looks for patches in this folder. This machine has none.\n",
			patch.Place("patches", "directory"))
	}
}
