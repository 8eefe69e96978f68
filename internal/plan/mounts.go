package plan

import (
	"fmt"
	"slices"

	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/spec"
)

// withExtraVolumes adds to ClusterConfiguration what the flags of control plane programs need mounted into their containers. The
// spec's own volumes stay.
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

// uniqueVolumeName returns a name that no other volume has. kubeadm itself has a volume "kubeconfig", which is also a flag.
func uniqueVolumeName(mount spec.Mount, volumes []any) string {
	name := "muster-" + mount.Flag
	for i := 2; ; i++ {
		if !slices.ContainsFunc(volumes, func(known any) bool { v := decode.Inside(known, "name"); return v == name }) {
			return name
		}
		name = fmt.Sprintf("muster-%s-%d", mount.Flag, i)
	}
}

// planHostPathDirs makes the folders into which control plane programs write. The kubelet would make them too, but everybody
// could read them then.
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

// ComponentMounts returns what the flags of control plane components need mounted, by the block in ClusterConfiguration.
func (in Input) ComponentMounts() map[string][]spec.Mount {
	return in.Cluster.ComponentMounts(in.withSnippets(in.Cluster.ControlPlaneTargets()), in.ReadFile)
}
