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

// ReplaceNode is the advice for a mount that has a DataOwner.
const ReplaceNode = "replace the node, as docs/nodes.md describes"

// DataCannotMove says why a mount that has a DataOwner gets no other disk.
func DataCannotMove(owner string) string {
	return "it holds the data of " + owner + ", which cannot move while the node runs"
}

// DataOwner returns the service of the node itself whose data is on a mount: etcd, the kubelet or the container runtime.
// It returns "" for other mounts. These services keep their old directory open, and lose their state at their next start.
func (m *Machine) DataOwner(mountPoint string) string {
	overlaps := func(location string) bool { return isWithin(location, mountPoint) || isWithin(mountPoint, location) }
	for _, service := range []struct {
		name        string
		directories []string
	}{
		{"etcd", m.etcdDirectories()},
		{"the kubelet", []string{m.podsDirectory()}},
		{"the container runtime", []string{m.runtimeDirectory()}},
	} {
		for _, directory := range service.directories {
			if slices.ContainsFunc(m.locationsOf(directory), overlaps) {
				return service.name
			}
		}
	}
	return ""
}

func (m *Machine) etcdDirectories() []string {
	if !m.Plan.Target.IsControlPlane() {
		return nil
	}
	settings := plan.ControlPlaneSettings{}
	settings.AddKubeadmConfig(Document(m.Files[plan.InitFile].Contents, "ClusterConfiguration"))
	return settings.EtcdDirectories()
}

// podsDirectory is the part of the kubelet's root that only it uses. Local volumes may be mounted next to it.
func (m *Machine) podsDirectory() string {
	root, _ := m.Plan.Target.Kubernetes.Kubelet.ExtraArgs.Get("root-dir")
	return path.Join(cmp.Or(root.V, "/var/lib/kubelet"), "pods")
}

func (m *Machine) runtimeDirectory() string {
	t := m.Plan.Target
	var own any
	key := "root"
	switch m.Plan.Runtime.Name {
	case "containerd":
		own = decode.Inside(t.Containerd.Config.V, key)
	case "crio":
		own = decode.Inside(t.CRIO.Config.V, "crio", key)
	case "docker":
		key = "data-root"
		own = decode.Inside(t.Docker.Daemon.V, key)
	}
	directory, _ := own.(string)
	usual, _ := runtimes[m.Plan.Runtime.Name].storage[key].(string)
	return cmp.Or(directory, usual)
}

// locationsOf returns a directory, and the paths to which the spec's links and bind mounts lead it.
func (m *Machine) locationsOf(directory string) []string {
	leadsTo := map[string]string{}
	for _, link := range m.Plan.Config.Symlinks {
		leadsTo[link.Path] = link.Target
		if !path.IsAbs(link.Target) {
			leadsTo[link.Path] = path.Join(path.Dir(link.Path), link.Target)
		}
	}
	for _, mount := range mountsIn(m.LastApplied) {
		if path.IsAbs(mount.Source) && !strings.HasPrefix(mount.Source, "/dev/") {
			leadsTo[mount.Path] = mount.Source
		}
	}
	locations := []string{path.Clean(directory)}
	for _, from := range slices.Repeat(keysOf(leadsTo), 2) { // one may lead to another
		for _, l := range pick.Where(locations, func(l string) bool { return isWithin(l, from) }) {
			locations = append(locations, pick.Without([]string{path.Join(leadsTo[from], strings.TrimPrefix(l, from))}, locations)...)
		}
	}
	return locations
}
