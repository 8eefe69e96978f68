package plan

import (
	"fmt"
	"slices"

	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/spec"
)

// withExtraVolumes adds extraVolumes to a ClusterConfiguration for the host paths that the control plane components'
// flags refer to. The spec's volumes are kept.
func (m *machine) withExtraVolumes(document any, kind string) any {
	if kind != "ClusterConfiguration" {
		return document
	}
	for block, mounts := range m.ComponentMounts() {
		own := decode.Inside(document, block, "extraVolumes")
		volumes, _ := own.([]any)
		volumes = slices.Clone(volumes)
		for _, mount := range mounts {
			volume := object{"name": uniqueVolumeName(mount, volumes), "hostPath": mount.Path, "mountPath": mount.Path,
				"pathType": mount.Type}
			if mount.ReadOnly {
				volume["readOnly"] = true
			}
			volumes = append(volumes, volume)
		}
		document = decode.Patch(document, object{block: object{"extraVolumes": volumes}})
	}
	return document
}

// uniqueVolumeName returns an unused volume name for a mount. The name has a prefix, because "kubeconfig" is both a
// flag and one of kubeadm's volumes.
func uniqueVolumeName(mount spec.Mount, volumes []any) string {
	name := "muster-" + mount.Flag
	for i := 2; ; i++ {
		if !slices.ContainsFunc(volumes, func(known any) bool { v := decode.Inside(known, "name"); return v == name }) {
			return name
		}
		name = fmt.Sprintf("muster-%s-%d", mount.Flag, i)
	}
}

// planHostPathDirs creates the host directories that control plane components write to. The kubelet would also create
// them, but world-readable.
func (m *machine) planHostPathDirs() {
	if !m.IsControlPlane() {
		return
	}
	mounts := m.ComponentMounts()
	for _, block := range []string{"apiServer", "controllerManager", "scheduler"} {
		for _, mount := range mounts[block] {
			if mount.Missing {
				m.commandsBefore = append(m.commandsBefore,
					fmt.Sprintf("test -d %[1]s || install -d -m 0700 %[1]s", shell.QuoteIfNeeded(mount.Path)))
			}
		}
	}
}

// ComponentMounts returns the host paths that the control plane components' flags need mounted, keyed by
// ClusterConfiguration section.
func (in Input) ComponentMounts() map[string][]spec.Mount {
	return in.Cluster.ComponentMounts(in.withSnippets(in.Cluster.ControlPlaneTargets()), in.ReadFile)
}
