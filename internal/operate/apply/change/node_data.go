package change

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/plan"
)

// ReplaceNodeAdvice is the advice for changing a mount that holds the data of etcd, the kubelet or the container
// runtime.
const ReplaceNodeAdvice = "replace the node, as docs/operate/nodes.md describes"

// ImmovableDataReason explains why a mount with a service's data cannot get a different disk. owner is a result of
// ServiceWithDataOn.
func ImmovableDataReason(owner string) string {
	return "it holds the data of " + owner + ", which cannot move while the node runs"
}

// ServiceWithDataOn returns "etcd", "the kubelet" or "the container runtime" if a mount holds that service's data, and
// otherwise "". If such a mount changed, the service would keep its old directory open, and lose its state at its next
// start.
func (m *MachineDiff) ServiceWithDataOn(mountPoint string) string {
	overlaps := func(location string) bool {
		return isWithinDir(location, mountPoint) || isWithinDir(mountPoint, location)
	}
	for _, service := range []struct {
		name        string
		directories []string
	}{
		{"etcd", m.etcdDirs()},
		{"the kubelet", []string{m.kubeletPodsDir()}},
		{"the container runtime", []string{m.runtimeRootDir()}},
	} {
		for _, dir := range service.directories {
			if slices.ContainsFunc(m.resolveLocations(dir), overlaps) {
				return service.name
			}
		}
	}
	return ""
}

func (m *MachineDiff) etcdDirs() []string {
	if !m.Plan.Target.IsControlPlane() {
		return nil
	}
	settings := plan.ControlPlaneSettings{}
	settings.AddKubeadmConfig(FindYAMLDocument(m.Files[plan.InitFile].Contents, "ClusterConfiguration"))
	return settings.EtcdDirectories()
}

// kubeletPodsDir returns the pods directory in the kubelet's root directory, which only the kubelet uses. The rest of
// the root directory may contain mounts for local volumes.
func (m *MachineDiff) kubeletPodsDir() string {
	root, _ := m.Plan.Target.Kubernetes.Kubelet.ExtraArgs.Get("root-dir")
	return path.Join(cmp.Or(root.V, "/var/lib/kubelet"), "pods")
}

func (m *MachineDiff) runtimeRootDir() string {
	t := m.Plan.Target
	var configured any
	key := "root"
	switch m.Plan.Runtime.Name {
	case "containerd":
		configured = decode.Inside(t.Containerd.Config.V, key)
	case "crio":
		configured = decode.Inside(t.CRIO.Config.V, "crio", key)
	case "docker":
		key = "data-root"
		configured = decode.Inside(t.Docker.Daemon.V, key)
	}
	dir, _ := configured.(string)
	defaultValue, _ := containerRuntimes[m.Plan.Runtime.Name].storage[key].(string)
	return cmp.Or(dir, defaultValue)
}

// resolveLocations returns a directory, and all paths to which the spec's symlinks and bind mounts redirect it.
func (m *MachineDiff) resolveLocations(dir string) []string {
	leadsTo := map[string]string{}
	for _, link := range m.Plan.Config.Symlinks {
		leadsTo[link.Path] = link.Target
		if !path.IsAbs(link.Target) {
			leadsTo[link.Path] = path.Join(path.Dir(link.Path), link.Target)
		}
	}
	for _, mount := range parseMounts(m.LastApplied) {
		if path.IsAbs(mount.Source) && !strings.HasPrefix(mount.Source, "/dev/") {
			leadsTo[mount.Path] = mount.Source
		}
	}
	locations := []string{path.Clean(dir)}
	for _, from := range slices.Repeat(sortedKeys(leadsTo), 2) { // two passes, because one link or bind mount may lead to another
		for _, l := range pick.Where(locations, func(l string) bool { return isWithinDir(l, from) }) {
			locations = append(locations, pick.Without([]string{path.Join(leadsTo[from], strings.TrimPrefix(l, from))}, locations)...)
		}
	}
	return locations
}
