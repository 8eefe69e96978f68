package plan

import (
	"path"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
)

// staticPods are the control plane's static pods, by the names that kubeadm uses as patch targets.
var staticPods = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

// planKubeadmPatchDirs creates the patch directories that the kubeadm configurations refer to. kubeadm fails if the
// directory is missing, which happens on workers if all patches are for control plane components.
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
