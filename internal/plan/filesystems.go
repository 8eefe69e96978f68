package plan

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// planFileSystems notes the lines of /etc/fstab for system.mounts. With nofail a machine whose disk is missing still starts, so that
// people can log in. The runtime and the kubelet then stay off if their own data are on that disk, and do not begin anew in the empty
// folder below it.
func (m *machine) planFileSystems() {
	mounts := slices.Clone(m.System.Mounts.Items)
	if len(mounts) == 0 {
		return
	}
	slices.SortFunc(mounts, func(a, b spec.FileSystem) int { return strings.Compare(a.Path.V, b.Path.V) }) // a folder before those in it
	var lines, blank []string
	for _, f := range mounts {
		options := append(decode.Strings(f.Options), "nofail", "x-systemd.before=kubelet.service")
		check := 0
		if strings.HasPrefix(f.Device.V, "/dev/") || strings.Contains(f.Device.V, "=") {
			check = 2 // by fsck, after the root file system
		}
		folder := strings.ReplaceAll(f.Path.V, `\`, `\134`)
		lines = append(lines, fmt.Sprintf("%s %s %s %s 0 %d", f.Device.V, folder, f.FSType.V, strings.Join(options, ","), check))
		if f.Format.V {
			blank = append(blank, f.Device.V)
		}
	}
	m.conf.setList("MOUNTS", lines)
	m.conf.setList("MOUNTS_FORMAT", blank)
	needs := func(service, folders string) {
		m.addUnit(node.Unit{Name: service, At: m.System.Mounts.At,
			DropIns: []node.DropIn{{Name: "20-muster-mounts.conf", Contents: "[Unit]\nRequiresMountsFor=" + folders + "\n"}}})
	}
	needs("kubelet.service", "/var/lib/kubelet /var/lib/etcd")
	for _, service := range m.runtime.services() {
		needs(service, strings.Join(append([]string{"/var/lib/containerd /var/lib/docker /var/lib/containers"}, m.runtimeRoots()...), " "))
	}
}

// runtimeRoots returns the folders to which the spec moves the runtime's data.
func (m *machine) runtimeRoots() []string {
	var roots []string
	for _, value := range []any{decode.Inside(m.Containerd.Config.V, "root"), decode.Inside(m.Docker.Daemon.V, "data-root"),
		decode.Inside(m.CRIO.Config.V, "crio", "root")} {
		if root, _ := value.(string); strings.HasPrefix(root, "/") {
			roots = append(roots, fmt.Sprintf("%q", strings.ReplaceAll(root, "%", "%%")))
		}
	}
	return roots
}
